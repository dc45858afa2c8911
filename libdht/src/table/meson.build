dht_table_sources = files(
  'collections.cc',
  'prefixed_table.cc',
  'table.cc',
  'table_user.cc',
  'update.cc',
)
