# Planted bugs: mistakes that the tests must find. Each is a change of one source file of the library. plant.py makes a
# changed copy of the file when the tests are built, so the library itself contains nothing of it. The copy is linked as
# a source of the test program, so what it defines is not taken from the library.
python = import('python').find_installation()
planted_sources = {}
foreach name : [
  'absent_backup_misses_writes',
  'acknowledgement_proves_life',
  'answers_before_backups',
  'answers_before_sync',
  'backup_expires_by_itself',
  'backup_records_nothing',
  'ballot_used_again',
  'blank_voter_believed',
  'both_copies_in_one_zone',
  'change_without_write_back',
  'check_without_majority',
  'chunk_overtakes_write',
  'client_repeats_write',
  'client_served_after_leave',
  'clock_not_carried',
  'configuration_emptied',
  'confirmed_by_former_voters',
  'copy_opened_unreported',
  'cursor_kept_across_clusters',
  'dead_voter_kept',
  'difference_on_wrong_revision',
  'end_sent_as_time_left',
  'ended_stream_keeps_place',
  'excluded_keeps_lease',
  'expiry_from_lower_bound',
  'feed_not_announced',
  'founder_nobody_can_reach',
  'founders_counted_by_address',
  'founders_ignore_survivor',
  'founding_promise_broken',
  'gone_before_erase',
  'grace_without_bound',
  'grant_for_a_later_ask',
  'grant_while_condemned',
  'half_of_a_transaction',
  'joiner_misses_expiry',
  'journal_backup_keeps_feed',
  'journal_feed_id_ignored',
  'journal_follows_clock_back',
  'journal_horizon_stays',
  'journal_stamp_repeated',
  'journal_survives_new_floor',
  'journal_takes_future_cursor',
  'leader_lease_without_margin',
  'learner_chosen',
  'level_learner_not_counted',
  'lost_difference_not_repaired',
  'merge_repeated',
  'move_drops_end',
  'nearest_copy_opened',
  'no_grace_after_lapse',
  'no_grace_after_takeover',
  'no_lease_check',
  'no_position_check',
  'old_acknowledgements_trusted',
  'old_directory_believed',
  'opens_before_level',
  'poll_answered_before_commit',
  'probe_without_padding',
  'promise_not_persisted',
  'promotion_on_stale_report',
  'protocol_raised_beside_old_member',
  'read_past_pending_write',
  'read_without_write_back',
  'recovery_beside_majority',
  'recovery_denies_loss',
  'recovery_reuses_terms',
  'renewal_waits_for_disk',
  'return_not_damped',
  'roll_call_ignores_silence',
  'seq_not_persisted',
  'serial_look_ups',
  'serves_after_hand_over',
  'snapshot_release_unconfirmed',
  'snapshot_without_hold',
  'split_brain_serves',
  'stale_replica_believed',
  'stopped_primary_resumes',
  'symptoms_not_told',
  'timeouts_not_stretched',
  'token_from_largest_cursor',
  'token_given_twice',
  'transaction_before_its_turn',
  'visitor_takes_copies',
  'vote_dropped_while_down',
  'voters_shrink_in_memory',
  'wait_from_proposal',
  'waiting_read_misses_change',
  'watch_changes_before_listing',
  'watch_copy_without_history',
  'watch_lineage_ignored',
  'watch_takeover_keeps_stamp',
  'write_waits_for_dead_primary',
]
  planted_sources += {name: custom_target('planted_' + name,
    input: name + '.bug', output: name + '.cc', depfile: name + '.d',
    command: [python, files('plant.py'), '@INPUT@', meson.project_source_root(),
              '@OUTPUT@', '@DEPFILE@'])}
endforeach

# A planted bug replaces one object file of the library. So a unity build compiles each file once more, by itself. This
# also finds missing includes.
dht_by_file = dht_lib
if get_option('unity') == 'on'
  dht_by_file = static_library('dht_by_file',
    dht_base_sources, dht_codec_sources, dht_map_sources, dht_wire_sources, dht_agreement_sources,
    dht_lease_sources, dht_plan_sources, dht_leader_sources, dht_membership_sources, dht_replica_sources,
    dht_storage_sources, dht_pubsub_sources, dht_net_sources, dht_node_sources, dht_client_sources,
    include_directories: [dht_include, dht_src], dependencies: [fmt_dep, asio_dep], build_by_default: false,
    cpp_args: dht_node_args, override_options: ['unity=off', 'optimization=0'])
endif

# For each bug: the test program that must find it, and the program's arguments.
durable_scenarios = '--source-file=*/restart_test.cc,*/forced_recovery_test.cc,*/old_directory_test.cc'
planted_tests = {
  # Exclusion hides this bug in most simulated faults.
  'acknowledgement_proves_life': [unit_lease],
  # The simulator has a transport of its own.
  'serial_look_ups': [unit_net, '--test-case=a name that hangs delays no other name'],
  # A simulated operator is rarely so fast.
  'copy_opened_unreported': [unit_leader, '--source-file=*/leader_forget*'],
  # In most simulated networks a majority of the addresses is needed, too, and hides this bug.
  'founders_counted_by_address': [unit_membership],
  # These two cost only availability, or choose a worse old copy. No client gets a wrong answer.
  'nearest_copy_opened': [scenario_exe, durable_scenarios],
  'vote_dropped_while_down': [scenario_exe, durable_scenarios],
  # The simulator's listings stay in one cluster, and its frozen faults do not come back.
  'cursor_kept_across_clusters': [scenario_exe, '--test-case=a listing misses no entry*'],
  'return_not_damped': [scenario_exe, '--test-case=each relapse doubles*'],
  # In a simulated cluster all nodes have disks, or none.
  'visitor_takes_copies': [scenario_exe, '--source-file=*/mixed_cluster_test.cc'],
  # Simulated members are all of one release.
  'protocol_raised_beside_old_member': [unit_leader, '--source-file=*/leader_protocol*'],
}
# These need full journals, minutes without a watcher, large partitions, or faults in a rare order.
foreach name, source : planted_sources
  if name.startswith('journal_')
    planted_tests += {name: [unit_replica, '--test-case=journal:*']}
  elif name.startswith('watch_') or name.startswith('snapshot_')
    planted_tests += {name: [scenario_exe, '--source-file=*/' + name.split('_')[0] + '_*']}
  endif
endforeach
# The simulator finds these bugs, too. Here they show that the changed copy is what runs.
foreach name : ['answers_before_backups', 'chunk_overtakes_write', 'clock_not_carried', 'level_learner_not_counted',
                'merge_repeated', 'no_position_check', 'opens_before_level', 'read_past_pending_write',
                'serves_after_hand_over', 'stopped_primary_resumes', 'expiry_from_lower_bound', 'grace_without_bound']
  planted_tests += {name: [unit_replica]}
endforeach

foreach name, finder : planted_tests
  program = finder[0]
  objects = [program.extract_all_objects(recursive: false)]
  objects += program.name() == 'unit_replica' ? [] : [dht_testing_lib.extract_all_objects(recursive: false)]
  test('planted_' + name,
    executable(program.name() + '_with_' + name, planted_sources[name], objects: objects, link_with: dht_by_file,
      include_directories: [dht_include, dht_src], dependencies: [doctest_main_dep, dht_gnutls_dep, fmt_dep, asio_dep],
      cpp_args: light_test_args, override_options: 'unity=off'),
    args: ['--abort-after=1', finder.get(1, [])], suite: 'planted', should_fail: true, timeout: 300)
endforeach

# The simulator has disks of its own, so the tests of the durable storage must find these bugs.
if dht_rocksdb_dep.found()
  rocksdb_by_file = static_library('rocksdb_by_file', dht_rocksdb_sources,
    include_directories: [dht_include, dht_rocksdb_include, dht_src], dependencies: [rocksdb_dep, fmt_dep],
    build_by_default: false, override_options: ['unity=off', 'optimization=0'])
  foreach name : ['answers_before_batch_synced', 'cached_after_drop', 'cached_after_erase', 'cached_after_failure']
    source = custom_target('planted_' + name,
      input: name + '.bug', output: name + '.cc', depfile: name + '.d',
      command: [python, files('plant.py'), '@INPUT@', meson.project_source_root(), '@OUTPUT@', '@DEPFILE@'])
    test('planted_' + name,
      executable('unit_rocksdb_with_' + name, source, objects: unit_rocksdb.extract_all_objects(recursive: false),
        link_with: rocksdb_by_file, include_directories: [dht_rocksdb_include, dht_rocksdb_src, dht_src],
        dependencies: [dht_testing_dep, rocksdb_dep, doctest_main_dep, fmt_dep], cpp_args: light_test_args,
        build_by_default: false, override_options: 'unity=off'),
      args: ['--abort-after=1', '--test-case=batches:*'], suite: 'planted', should_fail: true, timeout: 300)
  endforeach
endif
