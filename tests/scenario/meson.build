scenario_names = ['catch_up', 'churn', 'client', 'clock', 'crash', 'deployment', 'early_election', 'edit',
                  'automatic_join', 'repeated_join',
                  'eviction', 'failure', 'forced_recovery', 'min_copies', 'set_copies', 'unsynced',
                  'founding', 'gray_failure', 'growth', 'join', 'late_storage', 'lease', 'leave',
                  'majority_loss', 'memory', 'mixed_cluster', 'old_directory', 'operations', 'outcomes',
                  'protocol_gate', 'injected_protocol', 'blocking_intent', 'pubsub',
                  'replication', 'restart', 'snapshot', 'standing_alone', 'storage_failure', 'takeover', 'watch',
                  'watch_history', 'zones', 'index', 'many_prefixes', 'inspection', 'room', 'copy_progress',
                  'client_transactions', 'transactions', 'hot_keys', 'group_commit',
                  'snapshot_read', 'patches', 'small_reads',
                  'large_transactions', 'background_writes',
                  'scrub', 'bad_disk', 'twins', 'restart_clock', 'static_membership', 'placement', 'discovery', 'wrong_parts',
                  'orderly_stop', 'sick_disk', 'empty_table', 'tree_storage', 'eligible_copies', 'private_copy',
                  'move_progress', 'rollout', 'even_bytes', 'backup_reads', 'greeting', 'member_file', 'two_tables',
                  'automatic_minimum', 'shared_keys', 'partition_count', 'function_transactions', 'queues']
scenario_sources = files('support/cluster_checks.cc', 'support/workload.cc')
foreach name : scenario_names
  scenario_sources += files(name + '_test.cc')
endforeach

# One program for all tests, so that several of its files are compiled together. Each file is a Meson test.
scenario_exe = executable('scenario', scenario_sources, include_directories: [dht_src, dht_testing_src], cpp_args: light_test_args,
                          dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep], objects: optimized_objects,
                          override_options: in_units)
# Under a sanitizer these take a minute each, so the step `asan_long` runs them.
long_scenarios = get_option('b_sanitize') == 'none' ? [] : ['catch_up', 'failure', 'gray_failure', 'growth', 'join',
                                                            'leave', 'orderly_stop', 'restart', 'sick_disk', 'takeover']
foreach name : scenario_names
  test('scenario_' + name, scenario_exe, args: '--source-file=*/' + name + '_test.cc', timeout: 300,
       suite: ['scenario', name in long_scenarios ? ['long'] : []])
endforeach

# A program of its own, because it needs RocksDB and SQLite.
if dht_rocksdb_dep.found() and sqlite_dep.found()
  combinations_exe = executable('combinations', 'combinations_test.cc', cpp_args: light_test_args,
                                dependencies: [dht_testing_dep, dht_rocksdb_dep, sqlite_dep, doctest_main_dep])
  test('scenario_combinations', combinations_exe, timeout: 300, suite: 'scenario')
else
  test('scenario_combinations', sh, args: ['-c', 'echo "SKIPPED: needs RocksDB and SQLite"; exit 77'],
       suite: 'scenario')
endif
