# unit tests of libdht/src/leader
unit_leader = executable('unit_leader',
  files(
    'condition_list_test.cc',
    'disks_first_test.cc',
    'eligible_copies_test.cc',
    'leader_failure_test.cc',
    'leader_forget_copies_test.cc',
    'leader_forget_test.cc',
    'leader_join_test.cc',
    'leader_leave_test.cc',
    'leader_moves_test.cc',
    'leader_protocol_test.cc',
    'leader_random_test.cc',
    'leader_replication_test.cc',
    'leader_stop_test.cc',
    'leader_test.cc',
    'leader_voters_test.cc',
    'leader_world.cc',
    'move_meter_test.cc',
    'room_test.cc',
    'automatic_minimum_test.cc',
  ),
  include_directories: [dht_include, dht_src, dht_testing_include],
  link_with: [dht_testing_lib, dht_lib],
  dependencies: [doctest_main_dep, fmt_dep], override_options: in_units)
# Its random tests take long under sanitizers.
test('unit_leader', unit_leader, suite: 'unit', timeout: 150)
