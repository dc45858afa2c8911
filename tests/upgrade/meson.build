# Rolling upgrades from earlier releases. Build the old programs first, or the tests are skipped:
#
#   ninja -C BUILD upgrade_programs           for the suite upgrade
#   ninja -C BUILD upgrade_oldest_programs    for the suite upgrade_oldest
#
# Meson adds a test's `depends` to every build. So the old programs are not among them, because they need the history.
if not builds_apps or get_option('b_sanitize') != 'none'
  subdir_done()
endif

build_old = [find_program('sh'), files('build_old.sh')]
previous_programs = custom_target('release_0.3.0', output: ['dhtd_0.3.0', 'line_client_0.3.0'],
  command: [build_old, '43ad538c', '@OUTPUT@'], depend_files: 'line_client.cc', build_by_default: false)
oldest_dhtd = custom_target('release_0.2.0', output: 'dhtd_0.2.0',
  command: [build_old, '7bc3659', '@OUTPUT@'], build_by_default: false)
alias_target('upgrade_programs', previous_programs)
alias_target('upgrade_oldest_programs', oldest_dhtd)

line_client_exe = executable('line_client', 'line_client.cc', dependencies: dht_dep, override_options: 'optimization=0')

python3 = find_program('python3')
# The nodes and the workload are those of the chaos test.
upgrade_env = harness_env + {'PYTHONPATH': harness_env['PYTHONPATH'] + ':' + meson.current_source_dir() / '../chaos'}

foreach storage : dht_rocksdb_dep.found() ? ['memory', 'disk'] : ['memory']
  foreach protocol : ['2', '3']
    test('upgrade_0.3.0_@0@_protocol_@1@'.format(storage, protocol), python3,
         args: ['-B', files('previous_test.py'), previous_programs[0].full_path(), previous_programs[1].full_path(),
                dhtd_exe, line_client_exe, storage, protocol],
         env: upgrade_env, suite: 'upgrade', timeout: 600)
  endforeach
  test('upgrade_0.2.0_' + storage, python3,
       args: ['-B', files('oldest_test.py'), oldest_dhtd.full_path(), dhtd_exe, storage],
       env: upgrade_env, suite: 'upgrade_oldest', timeout: 600)
endforeach
test('upgrade_0.2.0_features', python3, args: ['-B', files('mixed_features.py'), oldest_dhtd.full_path(), dhtd_exe],
     env: upgrade_env, suite: 'upgrade_oldest', timeout: 600)
