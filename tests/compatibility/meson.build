# Tests that read the bytes of releases, and build their examples. contributing.md says how to record a release.
recorded_releases = ['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0']
# The folders with data directories and an export, and the protocol of each cluster.
recorded_clusters = {'0.2.0': '2', '0.3.0': '2', '0.3.0/raised': '3', '0.4.0': '2', '0.4.0/raised': '4',
                     '0.5.0': '2', '0.5.0/raised': '4', '0.6.0': '2', '0.6.0/raised': '4',
                     '0.7.0': '2', '0.7.0/raised': '4'}

if builds_apps and not many_threads_only
  compatibility_exe = executable('compatibility',
    files('control_samples.cc', 'next_version_test.cc', 'samples.cc', 'server_samples.cc', 'wire_test.cc'),
    include_directories: server_include, cpp_args: [light_test_args, '-Werror=switch'],
    dependencies: [doctest_main_dep, dht_server_dep, dht_gnutls_dep, fmt_dep], override_options: in_units)
  test('next_version', compatibility_exe, args: '--source-file=*/next_version_test.cc', suite: 'compatibility')

  foreach release : recorded_releases
    test('wire_' + release, compatibility_exe, args: '--source-file=*/wire_test.cc',
         env: {'DHT_WIRE_FILE': meson.current_source_dir() / release / 'wire.txt'}, suite: 'compatibility')
  endforeach
  foreach folder, protocol : recorded_clusters
    recorded = meson.current_source_dir() / folder
    name = folder.replace('/', '_')
    test('export_' + name, python, args: ['-B', files('export_test.py'), recorded, dhtd_exe, dht_exe],
         env: harness_env, suite: ['compatibility', 'processes'], timeout: 120)
    if dht_rocksdb_dep.found()
      test('disk_' + name, python, args: ['-B', files('disk_test.py'), recorded, dhtd_exe, protocol],
           env: harness_env, suite: ['compatibility', 'processes'], timeout: 120)
    endif
  endforeach
endif

foreach release : recorded_releases
  assert(release in recorded_clusters, 'recorded_clusters lacks ' + release)
  test('frozen_' + release, sh, args: [files('frozen_test.sh'), meson.current_source_dir() / release],
       suite: 'compatibility')
endforeach

# The examples of each release compile and run with the present library. Sanitizers make no difference to that.
if get_option('b_sanitize') != 'none'
  subdir_done()
endif

# These files never change, so a warning of a newer compiler must not fail the build.
frozen_options = ['optimization=0', 'werror=false']

# A release lists only the files that differ from those of the earlier releases.
frozen_programs = {
  '0.2.0': {'three_lines': [dht_dep], 'expiry_counter_lock': [dht_dep], 'callbacks': [dht_dep], 'futures': [dht_dep],
            'own_loop': [dht_dep], 'on_disk': [dht_rocksdb_dep]},
  '0.3.0': {'expiry_counter_lock': [dht_dep], 'callbacks': [dht_dep], 'four_parts': [dht_dep],
            'small_server': [dht_server_dep]}
           + (has_tls ? {'manual_library': [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep]} : {}),
  '0.4.0': has_tls ? {'manual_library': [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep]} : {},
  '0.5.0': has_tls ? {'manual_library': [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep]} : {},
  '0.6.0': has_tls ? {'manual_library': [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep]} : {},
  '0.7.0': has_tls ? {'manual_library': [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep]} : {},
}
frozen_class_tests = {
  '0.2.0': ['rate_limiter', 'session_store', 'leader_election', 'job_queue'],
  '0.3.0': ['live_config', 'service_registry', 'manual_testing'],
  '0.4.0': ['coroutine_service', 'manual_testing'],
  '0.5.0': ['manual_testing', 'metered_transport', 'sharded_worker'],
  '0.6.0': ['payment', 'sharded_worker'],
  '0.7.0': ['map_storage'],
}
fs = import('fs')

# Each of these has a `main`, so they cannot share a unity file.
foreach release, programs : frozen_programs
  foreach name, libraries : programs
    has_libraries = true
    foreach needed : libraries
      has_libraries = has_libraries and needed.found()
    endforeach
    source = release / 'examples' / name + '.cc'
    # The test of an example that has not changed stands for its copy.
    is_tested = false
    foreach folder : builds_examples ? ['examples/basics', 'examples/embedding', 'examples/parts', 'tests/docs'] : []
      present = meson.project_source_root() / folder / name + '.cc'
      is_tested = is_tested or (fs.exists(present) and fs.read(present) == fs.read(source))
    endforeach
    if has_libraries and not is_tested
      frozen_exe = executable(name + '_' + release.underscorify(), source, dependencies: libraries,
                              override_options: frozen_options)
      # The examples of all releases use the same relative path, so each runs in the folder of its object files.
      test(name + '_' + release, frozen_exe, workdir: frozen_exe.full_path() + '.p', suite: 'compatibility', timeout: 60)
    endif
  endforeach
endforeach

# These must share one unity file, because each test defines doctest's `main`. interfaces.cc comes last, so that its
# includes cannot hide a missing one.
foreach release, names : frozen_class_tests
  frozen_sources = []
  foreach name : names
    frozen_sources += release / 'examples' / name + '_test.cc'
  endforeach
  frozen_exe = executable('classes_' + release.underscorify(), frozen_sources, release / 'interfaces.cc',
    include_directories: include_directories('../../libdht/gnutls/include', '../../libdht/rocksdb/include',
                                             '../../libdht/server/include'),
    dependencies: [dht_testing_dep, doctest_header_dep],
    override_options: frozen_options + ['unity=on', 'unity_size=8'])
  test('classes_' + release, frozen_exe, suite: 'compatibility', timeout: 60)
endforeach

if sqlite_dep.found()
  test('sqlite_storage_0.5.0', executable('sqlite_storage_0_5_0', '0.5.0/examples/sqlite_storage_test.cc',
                                          dependencies: [dht_testing_dep, doctest_header_dep, sqlite_dep],
                                          include_directories: '..', override_options: frozen_options),
       env: {'TMPDIR': '/dev/shm', 'DHT_TEST_DATA': meson.current_build_dir()}, suite: 'compatibility', timeout: 180)
endif

# This example runs until it gets a signal, so it only prints its usage.
scaling_worker_0_7_0 = executable('scaling_worker_0_7_0', '0.7.0/examples/scaling_worker.cc', dependencies: dht_dep,
                                  override_options: frozen_options)
test('scaling_worker_0.7.0', sh, args: ['-c', '"$0" 2>&1 | grep -i usage', scaling_worker_0_7_0], suite: 'compatibility')

if dht_server_dep.found()
  frozen_server = executable('embedded_server_0_3_0', '0.3.0/examples/embedded_server.cc',
                             dependencies: dht_server_dep, override_options: frozen_options)
  frozen_client = executable('client_0_3_0', '0.3.0/examples/client.cc',
                             dependencies: dht_dep, override_options: frozen_options)
  test('server_and_client_0.3.0', python,
       args: ['-B', files('server_and_client_test.py'), frozen_server, frozen_client],
       env: harness_env, suite: 'compatibility', timeout: 120)
endif
