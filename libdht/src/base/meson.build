dht_base_sources = files(
  'assert.cc',
  'change_names.cc',
  'closable_scheduler.cc',
  'collection.cc',
  'collection_editor.cc',
  'collections.cc',
  'crc32c.cc',
  'edit.cc',
  'error.cc',
  'glob_pattern.cc',
  'handler_scope.cc',
  'hybrid_clock.cc',
  'prefixed_table.cc',
  'scan_order.cc',
  'table.cc',
  'transaction_run.cc',
  'types.cc',
)
dht_base_lib = static_library('dht_base', dht_base_sources,
  # Otherwise <cassert> would find the assert.h of this folder.
  implicit_include_directories: false,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
