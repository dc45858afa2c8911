# unit tests of libdht/rocksdb
if dht_rocksdb_dep.found()
  unit_rocksdb = executable('unit_rocksdb',
    files(
      'batch_test.cc',
      'bit_flip_test.cc',
      'damage_test.cc',
      'disk_levels_test.cc',
      'disk_reserve_test.cc',
      'disk_usage_test.cc',
      'failing_test.cc',
      'fault_file_system.cc',
      'layout_test.cc',
      'node_test.cc',
      'opening_test.cc',
      'reclaim_policy_test.cc',
      'rocksdb_checks_test.cc',
      'size_test.cc',
      'small_entries_test.cc',
      'stepwise_compaction_test.cc',
      'system_test.cc',
      'thread_sanitizer.cc',
      'waiting_test.cc',
      'power_cut_test.cc',
      'scrub_test.cc',
      'sync_number_test.cc',
      'table_damage_test.cc',
    ),
    cpp_args: light_test_args,
    include_directories: [dht_src, dht_rocksdb_src],
    dependencies: [dht_rocksdb_dep, dht_testing_dep, rocksdb_dep, doctest_main_dep, fmt_dep],
    objects: optimized_objects, override_options: in_units)
  test('unit_rocksdb', unit_rocksdb, suite: ['unit', 'threads'], timeout: 300)
endif
