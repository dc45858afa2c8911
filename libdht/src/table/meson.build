dht_table_sources = files(
  'collections.cc',
  'table.cc',
  'table_user.cc',
  'update.cc',
)
