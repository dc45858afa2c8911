# The recipes in examples/deploy, as far as they can be checked without Docker, Kubernetes and a running systemd.
deploy_env = environment(harness_env)
deploy_env.append('PATH', meson.project_source_root() / 'build/unpacked/usr/bin', '/usr/sbin')
deploy_test = {'env': deploy_env, 'workdir': meson.project_source_root(), 'suite': 'deploy', 'timeout': 300}
long_deploy_test = deploy_test + {'suite': 'deploy_long'}

test('deploy_alerts', sh, args: ['-c', 'promtool test rules tests/deploy/alerts_test.yaml'], kwargs: deploy_test)
test('deploy_compose', sh, args: ['-c', 'docker-compose -f examples/deploy/compose.yaml config -q'], kwargs: deploy_test)

# systemd checks that the program exists.
service_file = configure_file(input: '../../apps/dhtd/dhtd.service.in', output: 'dhtd.service',
                              configuration: {'bindir': meson.project_build_root() / 'apps' / 'dhtd'})
test('deploy_service', sh, depends: dhtd_exe, kwargs: deploy_test,
     args: ['-c', 'systemd-analyze verify --man=no "$0" "$1"', service_file,
            files('../../apps/dhtd/dhtd-time-sync.service')])

test('deploy_backup', system_python, args: ['-B', files('backup_recipes_test.py'), dhtd_exe, dht_exe],
     kwargs: long_deploy_test)
test('deploy_restore_drill', system_python, args: ['-B', files('restore_drill_test.py'), dhtd_exe, dht_exe],
     kwargs: long_deploy_test)

foreach name : ['check_recipes', 'founding']
  test('deploy_' + name, sh, args: [only_isolated, system_python.full_path(), '-B', files(name + '.py'), dhtd_exe],
       kwargs: long_deploy_test)
endforeach
foreach name : ['monitoring', 'proxied_requests']
  test('deploy_' + name, system_python, args: ['-B', files(name + '.py'), dhtd_exe], kwargs: deploy_test)
endforeach
test('deploy_zones', system_python, args: ['-B', files('zones.py'), dhtd_exe], kwargs: long_deploy_test)
foreach storage : ['memory', 'disk']
  test('deploy_rolling_restart_' + storage, system_python, args: ['-B', files('rolling_restart.py'), dhtd_exe, storage],
       kwargs: long_deploy_test)
endforeach
test('deploy_production', sh, kwargs: deploy_test,
     args: [only_isolated, system_python.full_path(), '-B', files('production_test.py'), dhtd_exe, dht_exe])
