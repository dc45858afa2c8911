# Builds and runs a program with the installed library, found through pkg-config. The program is linked without
# sanitizers, so the library must have none either. tests/package tries the other ways and compilers.
if get_option('b_sanitize') == 'none'
  # The test installs the project without building it, so these libraries must have been built before.
  installed = [dht_lib, dht_testing_lib] + (dht_rocksdb_dep.found() ? [dht_rocksdb_lib] : [])
  installed += dht_gnutls_dep.found() ? [dht_gnutls_lib] : []
  installed += dht_server_dep.found() ? [dht_server_lib] : []
  installed += builds_apps ? generated_manuals : []
  test('consumer', sh, args: [files('run.sh'), meson.project_build_root(), 'meson'],
       depends: installed, suite: 'consumer', timeout: 600)
  if builds_apps
    test('wraps', sh, args: files('wraps.sh'), suite: 'consumer', timeout: 300)
  endif
endif
