# Checks of the manual.
if get_option('b_sanitize') == 'none'
  test('docs_pages', python, args: ['-B', files('check_pages.py'), meson.project_source_root()], suite: 'docs')
  test('docs_api_index', python, args: ['-B', files('check_api_index.py'), meson.project_source_root()], suite: 'docs')
  if builds_apps
    test('docs_configuration', python, suite: 'docs',
         args: ['-B', files('configuration.py'), dhtd_exe, files('../../libdht/doc/reference/configuration.md')])
    test('docs_tool_commands', python, suite: 'docs',
         args: ['-B', files('configuration.py'), dht_exe, files('../../libdht/doc/reference/tool_commands.md')])
  endif
endif

# The code of the manual that no example has.
if builds_examples
  test('manual_testing', executable('manual_testing', 'manual_testing_test.cc', override_options: 'optimization=0',
                                    dependencies: [dht_testing_dep, doctest_header_dep]), suite: 'examples', timeout: 60)
endif
if builds_examples and dht_server_dep.found() and dht_rocksdb_dep.found() and has_tls
  test('manual_library', executable('manual_library', 'manual_library.cc', override_options: 'optimization=0',
                                    dependencies: [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep]),
       suite: 'examples', timeout: 60)
endif

if get_option('all_checks')
  test('tutorial', python, env: harness_env, depends: [dhtd_exe, dht_exe], suite: 'manual', timeout: 300,
       args: ['-B', files('check_commands.py', '../../libdht/doc/guide/tutorial.md'), meson.project_build_root()])
  test('quickstart', sh, args: [files('quickstart.sh'), meson.project_build_root()], env: harness_env,
       depends: [dhtd_exe, dht_exe], suite: 'manual', timeout: 300)
  test('api_reference', sh, workdir: meson.project_source_root(), suite: 'manual', timeout: 300,
       args: ['-c', 'rm -rf build/api && doxygen libdht/doc/Doxyfile && ls build/api/classdht_1_1*erver.html'])
endif
