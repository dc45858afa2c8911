# unit tests of libdht/server/src/redis
if not builds_apps
  subdir_done()
endif

unit_redis = executable('unit_redis',
  files('access_test.cc', 'any_keys_test.cc', 'audit_test.cc', 'cluster_view_test.cc', 'collection_reads_test.cc',
        'command_batch_test.cc', 'database_test.cc', 'entry_copies_test.cc', 'execution_test.cc',
        'glob_pattern_test.cc', 'hidden_errors_test.cc', 'in_cluster_test.cc', 'lock_replies_test.cc',
        'notification_test.cc', 'partitioner_test.cc', 'pubsub_test.cc', 'score_text_test.cc', 'script_test.cc',
        'sentinel_port_test.cc', 'sentinel_test.cc', 'session_test.cc', 'transaction_test.cc', 'unsupported_test.cc',
        'write_order_test.cc', 'blocking_test.cc'),
  lua_dep.found() ? files('lua_any_keys_test.cc', 'lua_cluster_test.cc', 'lua_order_test.cc', 'lua_publish_test.cc',
                          'lua_renewal_test.cc', 'lua_test.cc', 'lua_transaction_test.cc') : [],
  cpp_args: light_test_args,
  include_directories: [server_include, include_directories('../server')],
  dependencies: [dht_server_dep, doctest_main_dep, dht_testing_dep, fmt_dep], objects: optimized_objects,
  override_options: in_units)
test('unit_redis', unit_redis, suite: 'unit')
if not lua_dep.found()
  test('unit_lua', find_program('sh'), args: ['-c', 'echo "SKIPPED: Lua is missing"; exit 77'], suite: 'unit')
endif
