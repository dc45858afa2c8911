# unit tests of libdht/src/membership
unit_membership = executable('unit_membership',
  files(
    'data_plane_test.cc',
    'durable_record_test.cc',
    'found_peers_test.cc',
    'known_use_test.cc',
    'membership_store_test.cc',
    'leader_driver_test.cc',
    'map_log_lines_test.cc',
    'map_history_test.cc',
    'local_member_test.cc',
    'roll_call_verdict_test.cc',
    'rollback_detector_test.cc',
    'voter_driver_test.cc',
  ),
  cpp_args: light_test_args,
  include_directories: [dht_include, dht_src, dht_testing_include],
  link_with: [dht_testing_lib, dht_lib],
  dependencies: [doctest_main_dep, fmt_dep], objects: optimized_objects, override_options: in_units)
test('unit_membership', unit_membership, suite: 'unit')
