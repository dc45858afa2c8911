# Programs to copy from; each is also run as a test.
fs = import('fs')
examples = ['basics/three_lines', 'basics/expiry_counter_lock', 'basics/callbacks', 'basics/futures',
            'embedding/own_loop', 'parts/four_parts']
if dht_rocksdb_dep.found()
  examples += 'basics/on_disk'
endif

foreach path : examples
  name = fs.name(path)
  example_dep = name == 'on_disk' ? dht_rocksdb_dep : dht_dep
  test(name, executable('example_' + name, path + '.cc', dependencies: example_dep,
                        cpp_args: program_args, override_options: 'optimization=0'),
       suite: 'examples', timeout: 60)
endforeach

# These programs need a cluster. tests/tool has their tests.
coroutine_service_exe = executable('example_coroutine_service', 'patterns/coroutine_service.cc',
                                   dependencies: dht_client_dep,
                                   cpp_args: program_args, override_options: 'optimization=0')
client_example_exe = executable('example_client', 'basics/client.cc', dependencies: dht_client_dep,
                                cpp_args: program_args, override_options: 'optimization=0')
scaling_worker_exe = executable('example_scaling_worker', 'embedding/scaling_worker.cc', dependencies: dht_dep,
                                cpp_args: program_args, override_options: 'optimization=0')

if dht_server_dep.found()
  test('small_server', executable('example_small_server', 'embedding/small_server.cc', dependencies: dht_server_dep,
                                  cpp_args: program_args,
                                  override_options: 'optimization=0'), suite: 'examples', timeout: 60)
  # This program runs until it gets a signal. tests/tool has its test.
  embedded_server_exe = executable('example_embedded_server', 'embedding/embedded_server.cc',
                                   dependencies: dht_server_dep,
                                   cpp_args: program_args, override_options: 'optimization=0')
endif
if dht_server_dep.found() and dht_rocksdb_dep.found()
  user_service_exe = executable('example_user_service', 'embedding/user_service.cc',
                                dependencies: [dht_server_dep, dht_rocksdb_dep],
                                cpp_args: program_args, override_options: 'optimization=0')
endif

if not builds_tests
  subdir_done()
endif

# Classes to copy from, each in a header, with tests that show how to test such a class.
class_names = ['patterns/session_store', 'patterns/rate_limiter', 'patterns/leader_election', 'patterns/shipping',
               'patterns/live_config', 'patterns/service_registry', 'patterns/coroutine_service', 'patterns/payment',
               'patterns/user_directory', 'patterns/shop', 'patterns/order_history', 'parts/metered_transport',
               'parts/map_storage', 'embedding/sharded_worker']
class_sources = sqlite_dep.found() ? ['parts/sqlite_storage_test.cc'] : []
foreach name : class_names
  class_sources += name + '_test.cc'
endforeach
# One unit compiles in a fraction of the time. There cannot be two, because each file defines doctest's `main`.
class_tests = executable('example_tests', class_sources, dependencies: [dht_testing_dep, doctest_header_dep, sqlite_dep],
                         cpp_args: program_args, override_options: ['optimization=0', 'unity=on', 'unity_size=100'])
foreach name : class_names
  test(fs.name(name), class_tests, args: '--source-file=*/' + name + '_test.cc', suite: 'examples', timeout: 60)
endforeach
if dht_server_dep.found()
  test('user_service', executable('example_user_service_test', 'embedding/user_service_test.cc',
                                  dependencies: [dht_server_dep, dht_testing_dep, doctest_header_dep],
                                  cpp_args: program_args,
                                  override_options: 'optimization=0'), suite: 'examples', timeout: 60)
endif

if sqlite_dep.found()
  # Simulations make thousands of syncs, so their disks are in memory. The storage checks use a real disk.
  test('sqlite_storage', class_tests, args: '--source-file=*/sqlite_storage_test.cc',
       env: {'TMPDIR': '/dev/shm'}, suite: 'examples', timeout: 180)
else
  test('sqlite_storage', find_program('sh'), args: ['-c', 'echo "SKIPPED: SQLite is missing"; exit 77'],
       suite: 'examples')
endif
