# unit tests of libdht/testing
unit_testing = executable('unit_testing',
  files(
    'cluster_test.cc',
    'drifting_clock_test.cc',
    'fake_table_test.cc',
    'faulty_storage_test.cc',
    'group_commit_test.cc',
    'history/linearizability_random_test.cc',
    'history/linearizability_test.cc',
    'late_storage_test.cc',
    'manual_scheduler_test.cc',
    'memory_faults_test.cc',
    'memory_network_test.cc',
    'memory_pauses_test.cc',
    'race_test.cc',
    'simulated_disk_test.cc',
    'timeline_test.cc',
  ),
  dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep], override_options: in_units)
# The comparison with a brute-force checker would take minutes under a sanitizer.
skipped = get_option('b_sanitize') == 'none' ? [] : ['--test-case-exclude=small random histories*']
# The thread sanitizer stores the whole stack for each allocation, so a deep recursion takes tens of gigabytes.
if get_option('b_sanitize') == 'thread'
  skipped = [skipped[0] + ',a history that is too long*']
endif
test('unit_testing', unit_testing, args: skipped, suite: ['unit', 'threads'], timeout: 90)

if not many_threads_only
  # Its parts are not public.
  unit_simulation = executable('unit_simulation',
    files(
      'simulation/desk_test.cc',
      'simulation/endurance_test.cc',
      'simulation/excuses_test.cc',
      'simulation/faults_test.cc',
      'simulation/partitioner_test.cc',
      'simulation/properties/answers_test.cc',
      'simulation/properties/delivered_messages_test.cc',
      'simulation/properties/exact_edits_test.cc',
      'simulation/properties/map_chain_test.cc',
      'simulation/properties/no_lease_while_down_test.cc',
      'simulation/properties/one_primary_test.cc',
      'simulation/properties/rest_test.cc',
      'simulation/properties/sickness_test.cc',
      'simulation/request_run_test.cc',
      'simulation/simulation_test.cc',
      'simulation/strict_serializability_test.cc',
    ),
    include_directories: dht_testing_src,
    dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep], override_options: in_units)
  # Whole simulations take long under sanitizers.
  test('unit_simulation', unit_simulation, suite: ['unit', get_option('b_sanitize') == 'none' ? [] : ['long']],
       timeout: 120)

  if sqlite_dep.found()
    test('unit_disk_storage', executable('unit_disk_storage', 'disk_storage_test.cc', cpp_args: light_test_args,
                                         dependencies: [dht_testing_dep, doctest_main_dep, sqlite_dep]),
         env: {'TMPDIR': '/dev/shm'}, suite: 'unit', timeout: 120)
  else
    test('unit_disk_storage', sh, args: ['-c', 'echo "SKIPPED: SQLite is missing"; exit 77'], suite: 'unit')
  endif
endif
