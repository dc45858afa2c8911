# unit tests of apps/dht/lock
if builds_apps
  unit_lock = executable('unit_lock', 'supervision_test.cc', cpp_args: light_test_args,
                         include_directories: dht_tool_include, dependencies: doctest_main_dep,
                         override_options: 'optimization=0')
  test('unit_lock', unit_lock, suite: 'unit')
endif
