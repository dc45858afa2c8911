# unit tests of libdht/src/client, and of what the library offers on any table
unit_client = executable('unit_client',
  files(
    'async_test.cc',
    'call_forms_test.cc',
    'collections_test.cc',
    'lifetime_test.cc',
    'lock_test.cc',
    'mirror_test.cc',
    'multi_get_test.cc',
    'natural_calls_test.cc',
    'prefixed_table_test.cc',
    'protocol_test.cc',
    'subscription_test.cc',
    'transact_test.cc',
    'typed_table_test.cc',
    'update_test.cc',
    'watch_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src], dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep],
  objects: optimized_objects, override_options: in_units)
test('unit_client', unit_client, suite: 'unit')
