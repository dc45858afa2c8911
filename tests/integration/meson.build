# Tests of real processes. Each test starts its own dhtds.
if builds_apps
  integration_include = include_directories('.')
  nlohmann_dep = dependency('nlohmann_json')
  integration_support = static_library('integration_support',
    files(
      'support/checked_client.cc',
      'support/data_files.cc',
      'support/durable_cluster.cc',
      'support/fake_peers.cc',
      'support/http_client.cc',
      'support/interrupt.cc',
      'support/leader_kills.cc',
      'support/ledger.cc',
      'support/poller.cc',
      'support/power_cut.cc',
      'support/process.cc',
      'support/roaming_client.cc',
      'support/socket.cc',
      'support/storm.cc',
      'support/storm_client.cc',
      'support/storm_counters.cc',
      'support/storm_exchange.cc',
      'support/storm_faults.cc',
      'support/storm_locks.cc',
      'support/storm_network.cc',
      'support/storm_sessions.cc',
      'support/storm_verdict.cc',
      'support/storm_workload.cc',
      'support/test_node.cc',
      'support/whole_cluster.cc',
      'support/writers.cc',
    ),
    include_directories: integration_include, dependencies: [dht_testing_dep, doctest_dep, fmt_dep, nlohmann_dep, threads_dep],
    cpp_args: light_test_args, override_options: in_units)
  integration_dep = declare_dependency(link_with: integration_support, include_directories: integration_include,
                                       dependencies: [dht_testing_dep, fmt_dep, nlohmann_dep, threads_dep])

  # One program for all tests, so that several of its files are compiled together. Each file is a Meson test.
  integration_names = ['one_node', 'http_input', 'join', 'leave', 'churn', 'refused_join', 'peer_input', 'stop', 'crash',
                       'failover', 'recovery', 'storm', 'large_value', 'log', 'redis']
  # These tests need a dhtd that is built with RocksDB.
  durable_names = dht_rocksdb_dep.found() ? ['descriptors', 'disk_trouble', 'durable', 'durable_storm', 'full_disk',
                                             'kill_all', 'maintenance', 'mirror', 'rolling'] : []
  # A sanitizer must be the first library that a process loads, and so must the shim of power_cut: they exclude each
  # other.
  if dht_rocksdb_dep.found() and get_option('b_sanitize') == 'none'
    durable_names += 'power_cut'
  endif
  integration_sources = []
  foreach name : integration_names + durable_names
    integration_sources += files(name + '_test.cc')
  endforeach
  integration_exe = executable('integration', integration_sources, dependencies: [doctest_main_dep, integration_dep],
                               cpp_args: [light_test_args, lua_args], objects: optimized_objects,
                               override_options: in_units)

  integration_env = {'DHTD': meson.project_build_root() / 'apps' / 'dhtd' / 'dhtd'}
  is_timed = get_option('b_sanitize') == 'none' and get_option('buildtype') == 'release'
  if is_timed
    integration_env += {'DHT_TEST_TIMED': '1'}
  endif
  # With a sanitizer, work that is done for each partition takes many times as long. Few partitions show the same
  # errors.
  if get_option('b_sanitize') != 'none'
    integration_env += {'DHTD_PARTITIONS': '64'}
  endif

  # Tests that check times, or have very short leases, run alone: they could fail on a busy machine.
  alone = ['crash', 'failover', 'large_value'] + durable_names
  # The steps `basic` and `long` of tests/run.sh take these.
  basic_names = ['one_node', 'http_input', 'join', 'leave', 'durable']
  long_names = ['descriptors', 'disk_trouble', 'durable_storm', 'full_disk', 'kill_all', 'large_value', 'maintenance',
                'power_cut']
  # Under the thread sanitizer these take minutes. `storm` and `leave` have joins and leaves, too.
  if many_threads_only
    long_names += ['churn', 'join', 'refused_join']
  endif
  foreach name : integration_names
    test('integration_' + name, integration_exe, args: '--source-file=*/' + name + '_test.cc', depends: dhtd_exe,
         suite: ['integration', 'threads', name in basic_names ? ['basic'] : [], name in long_names ? ['long'] : []],
         is_parallel: not (is_timed and name in alone), timeout: 120,
         env: integration_env + {'DHT_TEST_LOGS': meson.current_build_dir() / 'logs' / name})
  endforeach

  durable_env = integration_env
  durable_depends = [dhtd_exe]
  # The system's RocksDB is not instrumented (see tests/unit/rocksdb/thread_sanitizer.cc).
  if get_option('b_sanitize').contains('thread')
    durable_env += {'TSAN_OPTIONS': 'suppressions=' + meson.current_source_dir() / 'support' / 'rocksdb.tsan'}
  endif
  if 'power_cut' in durable_names
    synced_shim = shared_library('synced_shim', 'shim/synced_shim.cc', dependencies: dependency('dl'))
    durable_env += {'DHT_SYNCED_SHIM': synced_shim.full_path()}
    durable_depends += synced_shim
  endif
  foreach name : durable_names
    # One of these tests is enough for the thread sanitizer, since all of them run the same code.
    test('integration_' + name, integration_exe, args: '--source-file=*/' + name + '_test.cc', depends: durable_depends,
         suite: ['integration', name == 'durable' ? ['basic', 'threads'] : [], name in long_names ? ['long'] : []],
         is_parallel: not (is_timed and name in alone), timeout: 180,
         env: durable_env + {'DHT_TEST_LOGS': meson.current_build_dir() / 'logs' / name})
  endforeach
endif
