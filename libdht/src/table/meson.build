dht_table_sources = files(
  'collection_calls.cc',
  'collections.cc',
  'multi_get.cc',
  'step_factories.cc',
  'table.cc',
  'table_user.cc',
  'update.cc',
)
