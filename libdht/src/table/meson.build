dht_table_sources = files(
  'collections.cc',
  'multi_get.cc',
  'table.cc',
  'table_user.cc',
  'update.cc',
)
