dht_table_sources = files(
  'collections.cc',
  'multi_get.cc',
  'step_factories.cc',
  'table.cc',
  'table_user.cc',
  'update.cc',
)
