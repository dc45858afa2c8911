# unit tests of libdht/src/node/session
unit_session = executable('unit_session',
  files('admission_test.cc', 'copies_test.cc', 'entries_test.cc', 'erase_history_test.cc', 'grants_test.cc',
        'requests_test.cc', 'write_records_test.cc'),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src], dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep],
  override_options: in_units)
test('unit_session', unit_session, suite: 'unit')
