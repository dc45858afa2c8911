# Upgrades from the last release, which is built from the git history.
old_release = '0.8.0'
old_programs = custom_target('release_' + old_release, output: ['dhtd_' + old_release, 'line_client_' + old_release],
                             command: [sh, files('build_old.sh'), '7bcad419', '@OUTPUT@'],
                             depend_files: 'line_client.cc')
line_client_exe = executable('line_client', 'line_client.cc', dependencies: dht_dep, override_options: 'optimization=0')

# The nodes and the workload are those of the chaos test.
upgrade_env = harness_env + {'PYTHONPATH': harness_env['PYTHONPATH'] + ':' + meson.current_source_dir() / '../chaos'}

both_servers = [old_programs[0].full_path(), dhtd_exe]
both_clients = [old_programs[1].full_path(), line_client_exe]
upgrades = {'make_cluster': [files('previous_test.py'), both_servers, both_clients, 'make-cluster', '6']}
upgrades += {'watched_hash': [files('watched_hash_test.py'), dhtd_exe, both_clients[0]]}
foreach storage : ['memory', 'disk']
  foreach protocol : ['4', '6']
    upgrades += {storage + '_protocol_' + protocol: [files('previous_test.py'), both_servers, both_clients,
                                                      storage, protocol],
                 storage + '_gate_' + protocol: [files('gate_test.py'), both_servers, storage, protocol]}
  endforeach
  upgrades += {storage + '_join': [files('join_test.py'), both_servers, storage],
               storage + '_defaults': [files('defaults_test.py'), both_servers, storage],
               storage + '_unraised': [files('unraised_test.py'), both_servers, storage]}
endforeach

short_upgrades = ['disk_protocol_6', 'disk_gate_6', 'disk_unraised', 'disk_defaults', 'memory_join', 'watched_hash']
foreach name, arguments : upgrades
  test('upgrade_' + name, python, args: ['-B', arguments], env: upgrade_env, depends: old_programs,
       suite: name in short_upgrades ? 'upgrade' : 'upgrade_long', timeout: 600)
endforeach
