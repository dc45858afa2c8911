# unit tests of the sums of `dht du`
if builds_apps
  unit_du = executable('unit_du', 'prefix_usage_test.cc', meson.project_source_root() / 'apps/dht/prefix_usage.cc',
                       cpp_args: light_test_args, include_directories: dht_tool_include,
                       dependencies: doctest_main_dep, override_options: lightly_optimized + ['unity=off'])
  test('unit_du', unit_du, suite: 'unit')
endif
