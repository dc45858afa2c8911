# unit tests of libdht/src/node
unit_node = executable('unit_node',
  files(
    'backup_progress_test.cc',
    'cluster_broker_test.cc',
    'copy_queue_test.cc',
    'copy_throttle_test.cc',
    'closable_scheduler_test.cc',
    'destruction_test.cc',
    'handlers_test.cc',
    'listing_test.cc',
    'membership_factory_test.cc',
    'memory_limit_test.cc',
    'node_test.cc',
    'operation_table_test.cc',
    'default_parts_test.cc',
    'partitioner_name_test.cc',
    'real_node_test.cc',
    'request_memory_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src], dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep],
  objects: optimized_objects, override_options: in_units)
test('unit_node', unit_node, suite: ['unit', 'threads'], timeout: 120)
