# Rolling upgrades from earlier releases, which are built from the git history.
build_old = [sh, files('build_old.sh')]
programs_of = {}
foreach release, commit : {'0.3.0': '43ad538c', '0.4.0': 'b207a014', '0.5.0': 'fd1807ee', '0.6.0': '6c84d2b3',
                           '0.7.0': '38f70167'}
  programs_of += {release: custom_target('release_' + release, output: ['dhtd_' + release, 'line_client_' + release],
                                         command: [build_old, commit, '@OUTPUT@'], depend_files: 'line_client.cc')}
endforeach
oldest_dhtd = custom_target('release_0.2.0', output: 'dhtd_0.2.0',
  command: [build_old, '7bc3659', '@OUTPUT@'])

line_client_exe = executable('line_client', 'line_client.cc', dependencies: dht_dep, override_options: 'optimization=0')

# The nodes and the workload are those of the chaos test.
upgrade_env = harness_env + {'PYTHONPATH': harness_env['PYTHONPATH'] + ':' + meson.current_source_dir() / '../chaos'}

# A release, the protocol of its cluster, and the step. The step `upgrade` has the last release.
upgrades = [['0.7.0', '2', 'upgrade'], ['0.7.0', '4', 'upgrade'],
            ['0.6.0', '2', 'upgrade_older'], ['0.6.0', '4', 'upgrade_older'],
            ['0.5.0', '2', 'upgrade_older'], ['0.5.0', '4', 'upgrade_older'],
            ['0.4.0', '2', 'upgrade_older'], ['0.4.0', '4', 'upgrade_older'],
            ['0.3.0', '2', 'upgrade_older'], ['0.3.0', '3', 'upgrade_older']]

foreach storage : dht_rocksdb_dep.found() ? ['memory', 'disk'] : ['memory']
  foreach upgrade : upgrades
    old = programs_of[upgrade[0]]
    test('upgrade_@0@_@1@_protocol_@2@'.format(upgrade[0], storage, upgrade[1]), python,
         args: ['-B', files('previous_test.py'), old[0].full_path(), old[1].full_path(), dhtd_exe, line_client_exe,
                storage, upgrade[1]],
         env: upgrade_env, depends: old, suite: upgrade[2], timeout: 600)
  endforeach
  test('upgrade_0.2.0_' + storage, python,
       args: ['-B', files('oldest_test.py'), oldest_dhtd, dhtd_exe, storage],
       env: upgrade_env, suite: 'upgrade_older', timeout: 600)
endforeach
if dht_rocksdb_dep.found()
  old = programs_of['0.3.0']
  test('upgrade_0.3.0_copies', python,
       args: ['-B', files('copies_test.py'), old[0].full_path(), old[1].full_path(), dhtd_exe],
       env: upgrade_env, depends: old, suite: 'upgrade_older', timeout: 600)
endif
test('upgrade_0.2.0_features', python, args: ['-B', files('mixed_features.py'), oldest_dhtd, dhtd_exe],
     env: upgrade_env, suite: 'upgrade_older', timeout: 600)
