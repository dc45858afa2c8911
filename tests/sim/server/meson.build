# The server's sessions, routes and commands on the simulator's nodes.
if not (dht_server_dep.found() and lua_dep.found())
  test('server_sim', sh, args: ['-c', 'echo "SKIPPED: the server or Lua is missing"; exit 77'], suite: 'sim')
  subdir_done()
endif

server_sim = executable('server_sim', sim_parts,
  files('banks.cc', 'client.cc', 'messages.cc', 'renames.cc', 'workload.cc', 'connection.cc', 'fleet.cc',
        'script_lanes.cc', 'server.cc', 'server_run.cc', 'main.cc', 'renewals.cc', 'forms.cc', 'contest.cc',
        'notifications.cc', 'pointers.cc', 'script_failover.cc', 'shared_keys.cc', 'watches.cc',
        'order_history.cc', 'pipeline_round.cc', 'pipelines.cc', 'trees.cc', 'queues/job_history.cc',
        'queues/job_round.cc', 'queues/native_round.cc', 'queues/pop_history.cc', 'queues/pop_round.cc',
        'queues/queue_round.cc', 'queues/queues.cc', 'queues/stream_round.cc'),
  cpp_args: light_test_args, include_directories: [server_include, dht_testing_src],
  dependencies: [dht_server_dep, dht_testing_dep, fmt_dep], objects: optimized_objects, override_options: in_units)
# Each case must be reached, and only about one seed in 30 reaches the rarest.
test('server_sim', server_sim, args: ['--runs', is_sanitized ? '3' : '200'], suite: 'sim', timeout: 600)
if not is_sanitized
  test('server_sim_replay', sh, args: [files('same_trace.sh'), server_sim], suite: 'sim', timeout: 120)
  # An EXEC has conflicts, and then its commit meets a cut link.
  test('server_sim_late_commit', server_sim, args: ['--first', '1267832901570', '--runs', '1'], suite: 'sim',
       timeout: 120)
  # An MGET of two keys runs by slot, on a new connection of a node that is cut off.
  test('server_sim_short_mget', server_sim, args: ['--first', '9301241', '--runs', '1'], suite: 'sim', timeout: 120)
  # A script runs on slow disks; a watch begins after the node has ended; a group meets a locked key.
  foreach name, seed : {'slow_attempts': '9100152', 'late_watch': '9101616', 'locked_group': '9102944',
                        'parked_first_call': '2027010951220'}
    test('server_sim_' + name, server_sim, args: ['--first', seed, '--runs', '1'], suite: 'sim', timeout: 120)
  endforeach
endif
if get_option('all_checks')
  test('server_sim_long', sh, args: [files('../fresh_campaign.sh'), server_sim, '2000'], suite: 'campaign', timeout: 0,
       is_parallel: false, verbose: true)
endif
