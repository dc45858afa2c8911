# Programs to copy from; each is also run as a test.
examples = ['three_lines', 'expiry_counter_lock', 'callbacks', 'futures', 'own_loop', 'four_parts']
if dht_rocksdb_dep.found()
  examples += 'on_disk'
endif

foreach name : examples
  example_dep = name == 'on_disk' ? dht_rocksdb_dep : dht_dep
  test(name, executable('example_' + name, name + '.cc', dependencies: example_dep, override_options: 'optimization=0'),
       suite: 'examples', timeout: 60)
endforeach

# These programs need a cluster. tests/tool has their tests.
coroutine_service_exe = executable('example_coroutine_service', 'coroutine_service.cc', dependencies: dht_client_dep,
                                   override_options: 'optimization=0')
client_example_exe = executable('example_client', 'client.cc', dependencies: dht_client_dep,
                                override_options: 'optimization=0')

if dht_server_dep.found()
  test('small_server', executable('example_small_server', 'small_server.cc', dependencies: dht_server_dep,
                                  override_options: 'optimization=0'), suite: 'examples', timeout: 60)
  # This program runs until it gets a signal. tests/tool has its test.
  embedded_server_exe = executable('example_embedded_server', 'embedded_server.cc', dependencies: dht_server_dep,
                                   override_options: 'optimization=0')
endif

# The code of the manual that no other example has. manual_testing_test.cc, below, has the rest.
if dht_server_dep.found() and dht_rocksdb_dep.found() and has_tls
  test('manual_library', executable('example_manual_library', 'manual_library.cc',
                                    dependencies: [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep],
                                    override_options: 'optimization=0'), suite: 'examples', timeout: 60)
endif

if not builds_tests
  subdir_done()
endif

# Classes to copy from, each in a header, with tests that show how to test such a class.
class_names = ['session_store', 'rate_limiter', 'leader_election', 'job_queue', 'live_config', 'service_registry',
               'coroutine_service', 'manual_testing', 'metered_transport', 'payment']
class_sources = sqlite_dep.found() ? ['sqlite_storage_test.cc'] : []
foreach name : class_names
  class_sources += name + '_test.cc'
endforeach
# One unit compiles in a fraction of the time. There cannot be two, because each file defines doctest's `main`.
class_tests = executable('example_tests', class_sources, dependencies: [dht_testing_dep, doctest_header_dep, sqlite_dep],
                         override_options: ['optimization=0', 'unity=on', 'unity_size=100'])
foreach name : class_names
  test(name, class_tests, args: '--source-file=*/' + name + '_test.cc', suite: 'examples', timeout: 60)
endforeach
# A program of its own, because job_queue.h has a `Job`, too.
test('sharded_worker', executable('example_sharded_worker_test', 'sharded_worker_test.cc',
                                  dependencies: [dht_testing_dep, doctest_header_dep], override_options: 'optimization=0'),
     suite: 'examples', timeout: 60)

if sqlite_dep.found()
  # Simulations make thousands of syncs, so their disks are in memory. The storage checks use a real disk.
  test('sqlite_storage', class_tests, args: '--source-file=*/sqlite_storage_test.cc',
       env: {'TMPDIR': '/dev/shm', 'DHT_TEST_DATA': meson.current_build_dir()}, suite: 'examples', timeout: 180)
else
  test('sqlite_storage', find_program('sh'), args: ['-c', 'echo "SKIPPED: SQLite is missing"; exit 77'],
       suite: 'examples')
endif
