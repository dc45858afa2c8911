# A separate project that finds libdht as its users do: with Meson's dependency(), which asks pkg-config and other
# sources.
project('consumer', 'cpp', version: '1', default_options: ['cpp_std=c++20', 'warning_level=3', 'werror=true'])

test('program', executable('program', 'program.cc', dependencies: dependency('dht')))
test('program_test', executable('program_test', 'program_test.cc', dependencies: dependency('dht-testing')))

# Only there if the library was built with RocksDB.
durable_dep = dependency('dht-rocksdb', required: false)
if durable_dep.found()
  test('program_durable', executable('program_durable', 'program_durable.cc', dependencies: durable_dep))
endif

server_dep = dependency('dht-server', required: false)
if server_dep.found()
  test('program_server', executable('program_server', 'program_server.cc', dependencies: server_dep))
endif

# Only there if the library was built with GnuTLS.
secret_dep = dependency('dht-gnutls', required: false)
if secret_dep.found()
  test('program_secret', executable('program_secret', 'program_secret.cc', dependencies: secret_dep))
endif
