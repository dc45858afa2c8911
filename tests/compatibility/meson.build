# Tests that read the bytes of releases. libdht/doc/HACKING.md says how to record a release.
recorded_releases = ['0.2.0']

if builds_apps and not many_threads_only
  compatibility_exe = executable('compatibility',
    files('control_samples.cc', 'next_version_test.cc', 'samples.cc', 'wire_test.cc'),
    include_directories: dht_src, cpp_args: '-Werror=switch',
    dependencies: [doctest_main_dep, dht_dep, dht_gnutls_dep, fmt_dep], override_options: in_units)
  test('next_version', compatibility_exe, args: '--source-file=*/next_version_test.cc', suite: 'compatibility')

  python = import('python').find_installation()
  foreach release : recorded_releases
    recorded = meson.current_source_dir() / release
    test('wire_' + release, compatibility_exe, args: '--source-file=*/wire_test.cc',
         env: {'DHT_WIRE_FILE': recorded / 'wire.txt'}, suite: 'compatibility')
    test('export_' + release, python, args: ['-B', files('export_test.py'), recorded, dhtd_exe, dht_exe],
         suite: 'compatibility', timeout: 120)
    if dht_rocksdb_dep.found()
      test('disk_' + release, python, args: ['-B', files('disk_test.py'), recorded, dhtd_exe],
           suite: 'compatibility', timeout: 120)
    endif
  endforeach
endif
