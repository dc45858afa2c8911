# tables in the destructors of global and thread-local objects
if builds_apps
  unit_exit = executable('unit_exit', 'exit_test.cc',
    cpp_args: [light_test_args, dht_rocksdb_dep.found() ? ['-DDHT_HAS_ROCKSDB'] : []],
    dependencies: [dht_server_dep, dht_rocksdb_dep])
  test('unit_exit', unit_exit, suite: 'unit', timeout: 120)
endif
