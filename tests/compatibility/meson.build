# Tests that read the stored data of each release, and the messages and programs of the last one. contributing.md says
# how to record a release.
recorded_releases = ['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0']
# The release that this version must run beside. It and any later one have their messages and interfaces checked.
last_release = '0.8.0'
checked_releases = []
foreach release : recorded_releases
  checked_releases += release.version_compare('>=' + last_release) ? release : []
endforeach
# The folders with data directories and an export. Each has the least protocol version and the copies of its cluster.
recorded_clusters = {'0.2.0': ['2', '2'],
                     '0.3.0': ['2', '2'], '0.3.0/raised': ['3', '2'],
                     '0.4.0': ['2', '2'], '0.4.0/raised': ['4', '3'],
                     '0.5.0': ['2', '2'], '0.5.0/raised': ['4', '3'],
                     '0.6.0': ['2', '2'], '0.6.0/raised': ['4', '3'],
                     '0.7.0': ['2', '2'], '0.7.0/raised': ['4', '3'],
                     '0.8.0': ['4', '2'], '0.8.0/raised': ['6', '3']}

if builds_apps and not many_threads_only
  compatibility_exe = executable('compatibility',
    files('control_samples.cc', 'next_version_test.cc', 'samples.cc', 'server_samples.cc', 'wire_test.cc'),
    include_directories: server_include, cpp_args: [light_test_args, '-Werror=switch'],
    dependencies: [doctest_main_dep, dht_server_dep, dht_gnutls_dep, fmt_dep], override_options: in_units)
  test('next_version', compatibility_exe, args: '--source-file=*/next_version_test.cc', suite: 'compatibility')

  foreach release : checked_releases
    test('wire_' + release, compatibility_exe, args: '--source-file=*/wire_test.cc',
         env: {'DHT_WIRE_FILE': meson.current_source_dir() / release / 'wire.txt'}, suite: 'compatibility')
  endforeach
  test('export_format_2', python,
       args: ['-B', files('slices_test.py'), meson.current_source_dir() / 'export_format_2', dhtd_exe, dht_exe],
       env: harness_env, suite: ['compatibility', 'processes'], timeout: 120)
  foreach folder, settings : recorded_clusters
    recorded = meson.current_source_dir() / folder
    name = folder.replace('/', '_')
    test('export_' + name, python, args: ['-B', files('export_test.py'), recorded, dhtd_exe, dht_exe],
         env: harness_env, suite: ['compatibility', 'processes'], timeout: 120)
    if dht_rocksdb_dep.found()
      test('disk_' + name, python, args: ['-B', files('disk_test.py'), recorded, dhtd_exe, settings],
           env: harness_env, suite: ['compatibility', 'processes'], timeout: 120)
    endif
  endforeach
endif

foreach release : recorded_releases
  assert(release in recorded_clusters, 'recorded_clusters lacks ' + release)
  test('frozen_' + release, sh, args: [files('frozen_test.sh'), meson.current_source_dir() / release],
       suite: 'compatibility')
endforeach

test('frozen_export_format_2', sh, args: [files('frozen_test.sh'), meson.current_source_dir() / 'export_format_2'],
     suite: 'compatibility')

# The examples of the last release compile and run with the present library. Sanitizers make no difference to that.
if get_option('b_sanitize') != 'none'
  subdir_done()
endif

# These files never change, so a warning of a newer compiler must not fail the build.
frozen_options = ['optimization=0', 'werror=false']

frozen_examples = last_release / 'examples'
frozen_suffix = '_' + last_release.underscorify()
fs = import('fs')

# The test of a present example stands for its frozen copy, as long as the two files are the same.
frozen_files = []
edited_files = []
present_folders = ['examples/basics', 'examples/embedding', 'examples/parts', 'examples/patterns', 'tests/docs']
foreach path : fs.read(last_release / 'SHA256SUMS').split()
  if path.startswith('examples/')
    is_same = false
    foreach folder : builds_examples ? present_folders : []
      present = meson.project_source_root() / folder / fs.name(path)
      is_same = is_same or (fs.exists(present) and fs.read(present) == fs.read(last_release / path))
    endforeach
    frozen_files += fs.name(path)
    edited_files += is_same ? [] : fs.name(path)
  endif
endforeach

# Programs that end by themselves, and their libraries.
frozen_programs = {
  'three_lines': [dht_dep], 'expiry_counter_lock': [dht_dep], 'callbacks': [dht_dep], 'futures': [dht_dep],
  'own_loop': [dht_dep], 'four_parts': [dht_dep], 'on_disk': [dht_rocksdb_dep], 'small_server': [dht_server_dep],
  'manual_library': has_tls ? [dht_server_dep, dht_rocksdb_dep, dht_gnutls_dep] : [dependency('', required: false)],
}
# Classes with a test, by the program that they share. Both job_queue.h and sharded_worker.h have a `Job`.
frozen_classes = {
  'classes': ['manual_testing', 'sharded_worker'],
  'patterns': ['session_store', 'rate_limiter', 'leader_election', 'job_queue', 'live_config', 'service_registry',
               'coroutine_service', 'payment', 'user_directory', 'metered_transport', 'map_storage'],
}
# Each of these has its own test at the end of this file.
listed_files = ['sqlite_storage_test.cc', 'scaling_worker.cc', 'coroutine_service.cc', 'embedded_server.cc',
                'client.cc', 'user_service.cc', 'user_service_test.cc']

# Each of these has a `main`, so they cannot share a unity file.
foreach name, libraries : frozen_programs
  listed_files += name + '.cc'
  has_libraries = true
  foreach needed : libraries
    has_libraries = has_libraries and needed.found()
  endforeach
  if has_libraries and name + '.cc' in edited_files
    frozen_exe = executable(name + frozen_suffix, frozen_examples / name + '.cc', dependencies: libraries,
                            cpp_args: program_args, override_options: frozen_options)
    # The present example uses the same relative path, so the copy runs in the folder of its object files.
    test(name + '_' + last_release, frozen_exe, workdir: frozen_exe.full_path() + '.p', suite: 'compatibility',
         timeout: 60)
  endif
endforeach

# The tests of a program must share one unity file, because each defines doctest's `main`.
foreach program, names : frozen_classes
  frozen_sources = []
  foreach name : names
    listed_files += name + '_test.cc'
    if name + '_test.cc' in edited_files or name + '.h' in edited_files
      frozen_sources += frozen_examples / name + '_test.cc'
    endif
  endforeach
  if frozen_sources.length() > 0
    frozen_exe = executable(program + frozen_suffix, frozen_sources,
                            dependencies: [dht_testing_dep, doctest_header_dep],
                            cpp_args: program_args, override_options: frozen_options + ['unity=on', 'unity_size=100'])
    test(program + '_' + last_release, frozen_exe, suite: 'compatibility', timeout: 60)
  endif
endforeach

foreach name : frozen_files
  assert(name in listed_files or not name.endswith('.cc'), 'No test builds ' + frozen_examples / name)
endforeach

# These files only have to compile.
compiled_sources = []
foreach release : checked_releases
  compiled_sources += release / 'interfaces.cc'
endforeach
if 'coroutine_service.cc' in edited_files or 'coroutine_service.h' in edited_files
  compiled_sources += frozen_examples / 'coroutine_service.cc'
endif
if 'user_service.cc' in edited_files or 'user_service.h' in edited_files
  compiled_sources += frozen_examples / 'user_service.cc'
endif
frozen_objects = static_library('interfaces' + frozen_suffix, compiled_sources,
  include_directories: include_directories('../../libdht/gnutls/include', '../../libdht/rocksdb/include',
                                           '../../libdht/server/include'),
  dependencies: dht_testing_dep, cpp_args: program_args, override_options: frozen_options + ['unity=off'])
test('interfaces_' + last_release, sh, args: ['-c', 'test -s "$0"', frozen_objects.full_path()],
     depends: frozen_objects, suite: 'compatibility')

is_sqlite_edited = false
foreach name : ['sqlite_database.h', 'sqlite_storage.h', 'sqlite_storage_test.cc']
  is_sqlite_edited = is_sqlite_edited or name in edited_files
endforeach
if sqlite_dep.found() and is_sqlite_edited
  frozen_exe = executable('sqlite_storage' + frozen_suffix, frozen_examples / 'sqlite_storage_test.cc',
                          dependencies: [dht_testing_dep, doctest_header_dep, sqlite_dep],
                          cpp_args: program_args, override_options: frozen_options)
  test('sqlite_storage_' + last_release, frozen_exe, env: {'TMPDIR': '/dev/shm'}, suite: 'compatibility', timeout: 180)
endif

if dht_server_dep.found() and ('user_service_test.cc' in edited_files or 'user_service.h' in edited_files)
  frozen_exe = executable('user_service_test' + frozen_suffix, frozen_examples / 'user_service_test.cc',
                          dependencies: [dht_server_dep, dht_testing_dep, doctest_header_dep],
                          cpp_args: program_args, override_options: frozen_options)
  test('user_service_' + last_release, frozen_exe, suite: 'compatibility', timeout: 60)
endif

# This example runs until it gets a signal, so it only prints its usage.
if 'scaling_worker.cc' in edited_files
  frozen_exe = executable('scaling_worker' + frozen_suffix, frozen_examples / 'scaling_worker.cc',
                          dependencies: dht_dep, cpp_args: program_args, override_options: frozen_options)
  test('scaling_worker_' + last_release, sh, args: ['-c', '"$0" 2>&1 | grep -i usage', frozen_exe],
       suite: 'compatibility')
endif

if dht_server_dep.found() and ('embedded_server.cc' in edited_files or 'client.cc' in edited_files)
  frozen_server = executable('embedded_server' + frozen_suffix, frozen_examples / 'embedded_server.cc',
                             dependencies: dht_server_dep, cpp_args: program_args, override_options: frozen_options)
  frozen_client = executable('client' + frozen_suffix, frozen_examples / 'client.cc',
                             dependencies: dht_dep, cpp_args: program_args, override_options: frozen_options)
  test('server_and_client_' + last_release, python,
       args: ['-B', files('server_and_client_test.py'), frozen_server, frozen_client],
       env: harness_env, suite: 'compatibility', timeout: 120)
endif
