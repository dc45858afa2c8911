# unit tests of libdht/src/agreement
unit_agreement = executable('unit_agreement',
  files(
    'acceptor_test.cc',
    'founding_test.cc',
    'operation_test.cc',
    'quorum_register_test.cc',
    'quorum_test.cc',
    'round_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src, dht_testing_include],
  link_with: [dht_testing_lib, dht_lib],
  dependencies: [doctest_main_dep, fmt_dep], objects: optimized_objects, override_options: in_units)
test('unit_agreement', unit_agreement, suite: 'unit')
