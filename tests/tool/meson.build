# The command `dht` against real nodes.
if not builds_apps
  subdir_done()
endif

tool_env = harness_env + {'DHT': dht_exe.full_path(), 'DHTD': dhtd_exe.full_path(),
                          'HAS_ROCKSDB': dht_rocksdb_dep.found() ? 'yes' : ''}
slow_sync = shared_module('slow_sync', '../chaos/slow_sync.c', override_options: ['b_sanitize=none'])
test('tool_incident', python, args: ['-B', files('incident_test.py')],
     env: tool_env + {'SLOW_SYNC': slow_sync.full_path()}, depends: [dht_exe, dhtd_exe, slow_sync], suite: 'tool',
     timeout: 300)
foreach name : ['advice', 'backup', 'cluster', 'command_line', 'copies', 'databases', 'doctor', 'entries', 'export',
                'payment', 'prefixes', 'protocol', 'proxy', 'query', 'restart', 'restore', 'room', 'servers',
                'surroundings', 'symptoms', 'watch', 'input', 'interrupt', 'leave', 'lock_processes', 'options',
                'plan_names', 'records', 'slices', 'collections', 'queues']
  test('tool_' + name, python, args: ['-B', files(name + '_test.py')], env: tool_env,
       depends: [dht_exe, dhtd_exe], suite: 'tool', timeout: 300)
endforeach
# A sanitizer reserves more memory than the limit that this test sets.
if get_option('b_sanitize') == 'none'
  test('tool_memory_limit', python, args: ['-B', files('memory_limit_test.py')], env: tool_env,
       depends: [dht_exe, dhtd_exe], suite: 'tool', timeout: 300)
endif
tenant_server_exe = executable('tenant_server', 'tenant_server.cc', cpp_args: light_test_args,
                               dependencies: dht_server_dep)
foreach name : ['databases', 'export', 'partitioner', 'prefixes']
  test('tool_tenant_' + name, python, args: ['-B', files(name + '_test.py')],
       env: tool_env + {'DHTD': tenant_server_exe.full_path()}, depends: [dht_exe, tenant_server_exe], suite: 'tool',
       timeout: 300)
endforeach
if dht_rocksdb_dep.found()
  test('tool_damage', python, args: ['-B', files('damage_test.py'), 'FlippedBits', 'LastCopy'], env: tool_env,
       depends: [dht_exe, dhtd_exe], suite: 'tool', timeout: 300)
  foreach name : ['member_file', 'replacement', 'slips']
    test('tool_' + name, python, args: ['-B', files(name + '_test.py')], env: tool_env,
         depends: [dht_exe, dhtd_exe], suite: 'tool', timeout: 300)
  endforeach
  test('tool_flipped_bits', python, args: ['-B', files('damage_test.py'), 'FlippedBits', 'OlderCopy'],
       env: tool_env + {'DHT_FLIPS': '20'}, depends: [dht_exe, dhtd_exe], suite: 'long', timeout: 1800)
endif
if builds_examples
  test('tool_lock', python, args: ['-B', files('lock_test.py')],
       env: tool_env + {'CLIENT_EXAMPLE': client_example_exe.full_path()},
       depends: [dht_exe, dhtd_exe, client_example_exe], suite: 'tool', timeout: 300)
  test('tool_client', python, args: ['-B', files('client_test.py')],
       env: tool_env + {'CLIENT_EXAMPLE': client_example_exe.full_path(),
                        'SERVICE_EXAMPLE': coroutine_service_exe.full_path()},
       depends: [dhtd_exe, client_example_exe, coroutine_service_exe], suite: 'tool', timeout: 300)
  test('tool_embedded', python, args: ['-B', files('embedded_test.py')],
       env: tool_env + {'EMBEDDED_SERVER': embedded_server_exe.full_path()}, depends: [dht_exe, embedded_server_exe],
       suite: 'tool', timeout: 300)
  test('tool_scaling', python, args: ['-B', files('scaling_test.py')], depends: scaling_worker_exe,
       env: tool_env + {'SCALING_WORKER': scaling_worker_exe.full_path()}, suite: 'tool', timeout: 300)
endif
if builds_examples and dht_rocksdb_dep.found()
  test('tool_user_service', python, args: ['-B', files('user_service_test.py')], depends: user_service_exe,
       env: tool_env + {'USER_SERVICE': user_service_exe.full_path()}, suite: 'tool', timeout: 300)
endif
