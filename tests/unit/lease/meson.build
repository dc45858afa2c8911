# unit tests of libdht/src/lease
unit_lease = executable('unit_lease',
  files(
    'cluster_clock_test.cc',
    'disk_monitor_test.cc',
    'lease_table_test.cc',
    'leader_lease_test.cc',
    'node_lease_test.cc',
    'rules_random_test.cc',
    'rules_test.cc',
    'election_timer_test.cc',
  ),
  include_directories: [dht_include, dht_src],
  link_with: [dht_lib],
  dependencies: [doctest_main_dep, fmt_dep], override_options: in_units)
test('unit_lease', unit_lease, suite: 'unit')
