# Tests that read the bytes of releases, and build their examples. libdht/doc/contributing.md says how to record a release.
recorded_releases = ['0.2.0', '0.3.0']

if builds_apps and not many_threads_only
  compatibility_exe = executable('compatibility',
    files('control_samples.cc', 'next_version_test.cc', 'samples.cc', 'wire_test.cc'),
    include_directories: dht_src, cpp_args: [light_test_args, '-Werror=switch'],
    dependencies: [doctest_main_dep, dht_dep, dht_gnutls_dep, fmt_dep], override_options: in_units)
  test('next_version', compatibility_exe, args: '--source-file=*/next_version_test.cc', suite: 'compatibility')

  python = import('python').find_installation()
  foreach release : recorded_releases
    recorded = meson.current_source_dir() / release
    test('wire_' + release, compatibility_exe, args: '--source-file=*/wire_test.cc',
         env: {'DHT_WIRE_FILE': recorded / 'wire.txt'}, suite: 'compatibility')
    test('export_' + release, python, args: ['-B', files('export_test.py'), recorded, dhtd_exe, dht_exe],
         env: harness_env, suite: 'compatibility', timeout: 120)
    if dht_rocksdb_dep.found()
      test('disk_' + release, python, args: ['-B', files('disk_test.py'), recorded, dhtd_exe],
           env: harness_env, suite: 'compatibility', timeout: 120)
    endif
  endforeach
endif

foreach release : recorded_releases
  test('frozen_' + release, find_program('sh'), args: [files('frozen_test.sh'), meson.current_source_dir() / release],
       suite: 'compatibility')
endforeach

# The examples of 0.2.0 compile and run with the present library. Sanitizers make no difference to that.
if get_option('b_sanitize') == 'none'
  # These files never change, so a warning of a newer compiler must not fail the build.
  frozen_options = ['optimization=0', 'werror=false']

  # Each of these has a `main`, so they cannot share a unity file.
  frozen_examples = ['three_lines', 'expiry_counter_lock', 'callbacks', 'futures', 'own_loop']
  frozen_examples += dht_rocksdb_dep.found() ? ['on_disk'] : []
  foreach name : frozen_examples
    frozen_exe = executable(name + '_0_2_0', '0.2.0' / 'examples' / name + '.cc', override_options: frozen_options,
                            dependencies: name == 'on_disk' ? dht_rocksdb_dep : dht_dep)
    # The present example on_disk may run at the same time, and uses the same relative path.
    test(name + '_0.2.0', frozen_exe, workdir: meson.current_build_dir(), suite: 'compatibility', timeout: 60)
  endforeach

  # These must share one unity file, because each test defines doctest's `main`. interfaces.cc comes last, so that its
  # includes cannot hide a missing one.
  frozen_exe = executable('classes_0_2_0',
    files('0.2.0/examples/rate_limiter_test.cc', '0.2.0/examples/session_store_test.cc',
          '0.2.0/examples/leader_election_test.cc', '0.2.0/examples/job_queue_test.cc', '0.2.0/interfaces.cc'),
    include_directories: include_directories('../../libdht/gnutls/include', '../../libdht/rocksdb/include'),
    dependencies: [dht_testing_dep, dependency('doctest')],
    override_options: frozen_options + ['unity=on', 'unity_size=8'])
  test('classes_0.2.0', frozen_exe, suite: 'compatibility', timeout: 60)
endif
