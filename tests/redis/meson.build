# dhtd's Redis protocol: against the answers of redis-server, and with real clients.
redis_test = {'env': harness_env, 'workdir': meson.project_source_root(), 'suite': 'redis', 'timeout': 300}
test('redis_answers', system_python, args: ['-B', files('compare_answers.py'), dhtd_exe, '--cases=10'], kwargs: redis_test)
test('redis_blocking', system_python, args: ['-B', files('compare_blocking.py'), dhtd_exe], kwargs: redis_test)
test('redis_collections', system_python, args: ['-B', files('compare_collections.py'), dhtd_exe], kwargs: redis_test)
test('redis_notifications', system_python, args: ['-B', files('compare_notifications.py'), dhtd_exe], kwargs: redis_test)
test('redis_valkey', system_python, args: ['-B', files('compare_with_valkey.py'), dhtd_exe], kwargs: redis_test)
test('redis_cut_connection', system_python, args: ['-B', files('cut_connection.py'), dhtd_exe], kwargs: redis_test)
test('redis_large_transactions', system_python, args: ['-B', files('large_transactions.py'), dhtd_exe],
     kwargs: redis_test)

# Only the step of these tests installs the client libraries.
long_redis_test = redis_test + {'suite': 'redis_long'}
foreach name : ['compare_answers', 'copy_recipe', 'hidden_errors', 'hot_field', 'large_collections', 'traefik_routes']
  test('redis_' + name, system_python, args: ['-B', files(name + '.py'), dhtd_exe], kwargs: long_redis_test)
endforeach
test('redis_tenant_answers', system_python, args: ['-B', files('compare_answers.py'), tenant_server_exe, '--cases=20'],
     kwargs: long_redis_test)

# Its clients must stay with their master, which must therefore keep its lease.
test('redis_sentinel_clients', system_python, args: ['-B', files('sentinel_clients.py'), dhtd_exe], is_parallel: false,
     kwargs: long_redis_test)

# Its many interpreters need the whole machine.
if hiredis_dep.found()
  use_hiredis = executable('use_hiredis', 'clients/use_hiredis.c', dependencies: hiredis_dep,
                           override_options: 'unity=off')
  test('redis_run_clients', system_python, args: ['-B', files('run_clients.py'), dhtd_exe], depends: use_hiredis,
       is_parallel: false, kwargs: long_redis_test)
else
  test('redis_run_clients', sh, args: ['-c', 'echo "SKIPPED: hiredis is missing"; exit 77'], kwargs: long_redis_test)
endif
