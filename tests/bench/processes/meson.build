# Benchmarks of real processes, on the helpers of tests/integration. These short runs show that they still work.
# contributing.md says how long to run them for figures.
foreach name, arguments : {'failover': '5', 'heal': '10000', 'idle': '10', 'move': '300000', 'storm': ['15', '3'],
                           'unserved': '5'}
  bench = executable(name + '_bench', name + '_bench.cc', dependencies: [doctest_dep, integration_dep])
  bench_env = integration_env + {'DHT_TEST_LOGS': meson.current_build_dir() / 'logs' / name}
  benchmark(name, bench, args: arguments, depends: dhtd_exe, timeout: 600, env: bench_env)
  if name == 'move'
    test('integration_move', bench, args: '30000', suite: 'integration', env: bench_env, depends: dhtd_exe,
         is_parallel: not is_timed, timeout: 120)
  endif
endforeach
