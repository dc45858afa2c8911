# A simulator of the quorum register alone, without nodes around it.
register_world = static_library('register_world',
  files(
    'register_bus.cc',
    'register_history.cc',
    'register_hosts.cc',
    'register_users.cc',
    'register_world.cc',
  ),
  include_directories: [dht_include, dht_src, dht_testing_include], dependencies: [fmt_dep], override_options: in_units)
register_world_dep = declare_dependency(
  include_directories: [include_directories('.'), dht_include, dht_src, dht_testing_include],
  link_with: [register_world, dht_testing_lib, dht_lib],
  dependencies: [fmt_dep])

test('register_history', executable('register_history', 'register_history_test.cc', cpp_args: light_test_args,
                                    dependencies: [register_world_dep, doctest_main_dep]), suite: 'sim')
register_sim = executable('register_sim', 'register_sim.cc', dependencies: [register_world_dep])
test('register_sim', register_sim, args: ['--runs', get_option('b_sanitize') == 'none' ? '3000' : '500'], suite: 'sim', timeout: 300)
