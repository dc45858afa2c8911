# tests/run.sh uses this setup. Without it, `meson test` runs the tests in the machine's network.
add_test_setup('isolated', exe_wrapper: [sh, meson.current_source_dir() / 'wrapper.sh'])
# Arguments of `sh`, for a test that must not run without namespaces.
only_isolated = [files('isolate.sh'), '--required']

if get_option('all_checks')
  test('runner', python, args: ['-B', files('runner_test.py')], suite: 'runner', timeout: 120)
endif
