# Rolling upgrades from earlier releases, which are built from the git history.
build_old = [sh, files('build_old.sh')]
previous_programs = custom_target('release_0.3.0', output: ['dhtd_0.3.0', 'line_client_0.3.0'],
  command: [build_old, '43ad538c', '@OUTPUT@'], depend_files: 'line_client.cc')
oldest_dhtd = custom_target('release_0.2.0', output: 'dhtd_0.2.0',
  command: [build_old, '7bc3659', '@OUTPUT@'])

line_client_exe = executable('line_client', 'line_client.cc', dependencies: dht_dep, override_options: 'optimization=0')

# The nodes and the workload are those of the chaos test.
upgrade_env = harness_env + {'PYTHONPATH': harness_env['PYTHONPATH'] + ':' + meson.current_source_dir() / '../chaos'}

foreach storage : dht_rocksdb_dep.found() ? ['memory', 'disk'] : ['memory']
  foreach protocol : ['2', '3']
    test('upgrade_0.3.0_@0@_protocol_@1@'.format(storage, protocol), python,
         args: ['-B', files('previous_test.py'), previous_programs[0].full_path(), previous_programs[1].full_path(),
                dhtd_exe, line_client_exe, storage, protocol],
         env: upgrade_env, depends: previous_programs, suite: 'upgrade', timeout: 600)
  endforeach
  test('upgrade_0.2.0_' + storage, python,
       args: ['-B', files('oldest_test.py'), oldest_dhtd, dhtd_exe, storage],
       env: upgrade_env, suite: 'upgrade_oldest', timeout: 600)
endforeach
if dht_rocksdb_dep.found()
  test('upgrade_0.3.0_copies', python,
       args: ['-B', files('copies_test.py'), previous_programs[0].full_path(), previous_programs[1].full_path(), dhtd_exe],
       env: upgrade_env, depends: previous_programs, suite: 'upgrade', timeout: 600)
endif
test('upgrade_0.2.0_features', python, args: ['-B', files('mixed_features.py'), oldest_dhtd, dhtd_exe],
     env: upgrade_env, suite: 'upgrade_oldest', timeout: 600)
