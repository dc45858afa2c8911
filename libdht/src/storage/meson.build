dht_storage_sources = files(
  'batch.cc',
  'expiry_tree.cc',
  'filtered_scan.cc',
  'index.cc',
  'leaf.cc',
  'log_progress.cc',
  'memory_partition.cc',
  'memory_storage.cc',
  'record.cc',
  'sync_queue.cc',
)
dht_storage_lib = static_library('dht_storage', dht_storage_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
