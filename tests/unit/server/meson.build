# unit tests of libdht/server, and of dhtd's log
if not builds_apps
  subdir_done()
endif

# The system's RocksDB is not instrumented, so the thread sanitizer would report false races.
uses_rocksdb = dht_rocksdb_dep.found() and not many_threads_only
unit_server = executable('unit_server',
  files(
    'access_test.cc',
    'activity_test.cc',
    'backpressure_test.cc',
    'bad_input_test.cc',
    'base_contract_test.cc',
    'batch_test.cc',
    'bind_test.cc',
    'client_test.cc',
    'cluster_routes_test.cc',
    'conditions_test.cc',
    'connection_limit_test.cc',
    'descriptor_budget_test.cc',
    'entry_listing_test.cc',
    'entry_test.cc',
    'export_test.cc',
    'fields_test.cc',
    'health_test.cc',
    'http_server_end_test.cc',
    'http_server_test.cc',
    'key_listing_test.cc',
    'openapi_test.cc',
    'operator_routes_test.cc',
    'options_test.cc',
    'partition_routes_test.cc',
    'round_pacer_test.cc',
    'overload_test.cc',
    'program_routes_test.cc',
    'request_metrics_test.cc',
    'saved_files_test.cc',
    'server_test.cc',
    'session_test.cc',
    'stopping_test.cc',
    'symptoms_test.cc',
    'text_test.cc',
    'ui_test.cc',
    'watched_files_test.cc',
    'watched_socket_test.cc',
    'web_pages_test.cc',
  ),
  cpp_args: [light_test_args, coroutine_test_args, uses_rocksdb ? ['-DDHT_HAS_ROCKSDB'] : []],
  include_directories: server_include,
  dependencies: [doctest_main_dep, dht_server_dep, dht_rocksdb_dep, dht_testing_dep, dhtd_log_dep, server_uses],
  objects: optimized_objects, override_options: in_units)
test('unit_server', unit_server, suite: ['unit', 'threads'], timeout: 120,
     workdir: meson.project_source_root())
