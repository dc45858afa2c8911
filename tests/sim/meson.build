# The simulator as a program. Its test is a small campaign; large ones run before a release. Sanitizers make it forty
# times slower.
sim_parts = files('campaign.cc', 'options.cc', 'outcome.cc', 'replay.cc', 'worker.cc')
sim = executable('sim', sim_parts + files('main.cc'), include_directories: dht_testing_src,
                 dependencies: [dht_testing_dep, fmt_dep], override_options: in_units)
is_sanitized = get_option('b_sanitize') != 'none'
test('sim_campaign', sim, args: ['--runs', '30'], suite: ['sim', 'basic'], timeout: 600)
if not is_sanitized
  test('sim_campaign_more', sim, args: ['--first', '31', '--runs', '170'], suite: 'sim', timeout: 600)
endif
# These found a learner that was added twice, a storage that was taken from a busy replica, voters that were all
# leaving, a lone node without syncs, a member that was excluded at its old address, and a watch that was judged in the
# middle of a reset.
foreach seed : is_sanitized ? [] : ['665171713528', '665171704366', '750662106596', '750662106802', '750662108948',
                                    '1327572204413']
  test('sim_seed_' + seed, sim, args: ['--first', seed, '--runs', '1'], suite: 'sim', timeout: 120)
endforeach
if not is_sanitized
  # A false notice of a loss, when an eligible copy won a comparison after a power cut.
  test('sim_seed_7101426', sim, args: ['--kind', 'disks', '--first', '7101426', '--runs', '1'], suite: 'sim')
  # After a power cut only a copy with a hole returns within the patience.
  test('sim_seed_hole', sim, args: ['--kind', 'disks', '--first', '20270110810295', '--runs', '1'], suite: 'sim')
  # An old copy takes over in the middle of its catch-up.
  test('sim_seed_torn_tree', sim, args: ['--kind', 'chaos', '--first', '20270110800107', '--runs', '1'], suite: 'sim')
  # A failed sync ends the only member after the faults.
  test('sim_seed_last_sync', sim, suite: 'sim',
       args: ['--kind', 'chaos', '--only', 'disk,old_directory,pause,two_way_cut,restart,process_crash',
              '--first', '2141', '--runs', '1'])
  # An exchange of which only the light half succeeds, and members in memory that begin to help a full disk.
  test('sim_seed_7216709', sim, args: ['--first', '7216709', '--runs', '1'], suite: 'sim')
  foreach seed : ['7003182', '743044902612', '743044902942']
    test('sim_seed_skews_' + seed, sim, args: ['--kind', 'skews', '--first', seed, '--runs', '1'], suite: 'sim')
  endforeach
  # The rest of a join, which was put off at a full disk, is no exchange.
  test('sim_seed_skews_join', sim, args: ['--kind', 'skews', '--first', '1056628702653', '--runs', '1'], suite: 'sim')
  # A burst of puts passes the reserve of a backup within one heartbeat, unless its disk slows down.
  foreach seed : ['2027010801503', '2027010802456', '2027010802515']
    test('sim_seed_skews_' + seed, sim, args: ['--kind', 'skews', '--first', seed, '--runs', '1'], suite: 'sim')
  endforeach
  test('sim_failovers', sim, args: ['--kind', 'failovers', '--runs', '200'], suite: 'sim', timeout: 300)
  test('sim_rollouts', sim, args: ['--kind', 'rollouts', '--runs', '60'], suite: 'sim', timeout: 300)
  test('sim_reads', sim, args: ['--kind', 'reads', '--runs', '100'], suite: 'sim', timeout: 300)
  test('sim_restarts', sim, args: ['--kind', 'restarts', '--runs', '300'], suite: 'sim', timeout: 300)
  test('sim_callers', sim, args: ['--kind', 'callers', '--runs', '60'], suite: 'sim', timeout: 300)
  test('sim_skews', sim, args: ['--kind', 'skews', '--runs', '40'], suite: 'sim', timeout: 300)
  # This found a restarted member whose probes were too impatient for a slow network.
  test('sim_seed_return', sim, args: ['--first', '109003396', '--runs', '1'], suite: 'sim')
  # A node that has lost its disk is greeted after a second restart, too.
  test('sim_seed_second_restart', sim, args: ['--first', '7000444', '--runs', '1'], suite: 'sim')
  # The only holder of a short partition loses its disk, and the member with the old copy was killed.
  test('sim_seed_doubtful_copy', sim, args: ['--first', '8100774', '--runs', '1'], suite: 'sim')
  # A backup that was sealed, and then force-removed, must learn from the same primary again.
  test('sim_seed_sealed_learner', sim, args: ['--first', '9100167', '--runs', '1'], suite: 'sim')
  # This found a copy to a full disk that was repeated for ever.
  test('sim_seed_room', sim, args: ['--kind', 'room', '--first', '1363178113640', '--runs', '1'], suite: 'sim')
  # A damaged last copy below the minimum is served when the operator has followed the status.
  test('sim_seed_damage', sim, args: ['--kind', 'damage', '--first', '1056628703460', '--runs', '1'], suite: 'sim')
  # These found an election that passed over the only voter with the chosen map.
  foreach seed : ['1363178101353', '1363178103899']
    test('sim_seed_disks_' + seed, sim, args: ['--kind', 'disks', '--first', seed, '--runs', '1'], suite: 'sim')
  endforeach
endif
# These kinds join, leave, rejoin, recover and scrub, and so run each coroutine.
if is_address_sanitized and cpp.get_id() == 'gcc'
  foreach kind : ['chaos', 'leavers', 'twins', 'damage', 'disks']
    test('sim_gcc_' + kind, sim, args: ['--kind', kind, '--runs', '30'], suite: 'asan_gcc', timeout: 600)
  endforeach
endif
# Above 16 members, nodes ask only samples, and only the voters store claims.
test('sim_large', sim, args: ['--nodes', '24', '--runs', is_sanitized ? '1' : '10'], suite: 'sim', timeout: 300)
# A mix has too few runs of the rare kinds, so each kind has a campaign. `sim_program` checks that none is missing.
campaign_runs = {'chaos': '14000', 'liveness': '4000', 'room': '20000', 'damage': '4000', 'twins': '4000',
                 'leavers': '4000', 'requests': '4000', 'disks': '4000', 'failovers': '4000', 'rollouts': '4000',
                 'skews': '4000', 'reads': '4000', 'restarts': '10000', 'callers': '4000'}
if get_option('all_checks')
  test('outcome_model', python, args: ['-B', files('model/outcomes.py')], suite: 'campaign', timeout: 300)
  test('eligible_copies_model', python, args: ['-B', files('model/eligible_copies.py')], suite: 'campaign', timeout: 300)
  test('backup_reads_model', python, args: ['-B', files('model/backup_reads.py')], suite: 'campaign', timeout: 900)
  test('transactions_model', python, args: ['-B', files('model/transactions.py')], suite: 'campaign', timeout: 300)
  # These are the likeliest to fail, so they run first and show each failed seed at once.
  foreach kind, runs : campaign_runs
    test('sim_campaign_' + kind, sh, args: [files('fresh_campaign.sh'), sim, runs, '--kind', kind], suite: 'campaign',
         timeout: 0, is_parallel: false, priority: 30, verbose: true)
  endforeach
  test('sim_large_long', sim, args: ['--nodes', '24', '--first', '11', '--runs', '30'], suite: 'campaign', timeout: 300)
  foreach seed : ['1008', '1038']
    test('sim_hundred_' + seed, sim, args: ['--nodes', '100', '--first', seed, '--runs', '1'], suite: 'campaign',
         timeout: 300)
  endforeach
endif
test('sim_program', executable('sim_test', sim_parts + files('sim_test.cc'),
                               cpp_args: '-DCAMPAIGN_KINDS="@0@"'.format(','.join(campaign_runs.keys())),
                               dependencies: [dht_testing_dep, doctest_main_dep, fmt_dep], override_options: in_units), suite: 'sim')

subdir('register')
subdir('server')
