# unit tests of libdht/src/storage and libdht/src/base/hash.h
unit_storage = executable('unit_storage',
  files(
    'allocation_watch.cc',
    'hash_test.cc',
    'memory_limits_test.cc',
    'memory_partition_test.cc',
    'memory_property_test.cc',
    'record_test.cc',
  ),
  include_directories: [dht_include, dht_src], link_with: [dht_storage_lib, dht_base_lib],
  dependencies: [doctest_main_dep, fmt_dep], override_options: in_units)
test('unit_storage', unit_storage, suite: 'unit')

unit_storage_checks = executable('unit_storage_checks', 'storage_checks_test.cc', 'wrong_storages_test.cc',
  dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep], override_options: in_units)
test('unit_storage_checks', unit_storage_checks, suite: ['unit', 'threads'])
