# libFuzzer targets. Each is built from the sources that it needs, all of them instrumented:
#   CC=clang CXX=clang++ meson setup build-fuzz -Dfuzz=true -Dexamples=false
#   meson test -C build-fuzz --suite fuzz
if get_option('fuzz')
  if cpp.get_id() != 'clang'
    error('The fuzz targets need clang (libFuzzer): set CC=clang and CXX=clang++')
  endif
  fuzz_flags = ['-fsanitize=fuzzer,address,undefined', '-fno-sanitize-recover=all', '-g1', '-O1']

  fuzzed_libs = []
  foreach name, sources : {'base': dht_base_sources, 'codec': dht_codec_sources, 'map': dht_map_sources,
                           'wire': dht_wire_sources, 'pubsub': dht_pubsub_sources}
    fuzzed_libs += static_library('fuzzed_' + name, sources,
      cpp_args: fuzz_flags, include_directories: [dht_include, dht_src], dependencies: fmt_dep)
  endforeach

  fuzz_wire = executable('fuzz_wire', 'wire_fuzz.cc',
    cpp_args: fuzz_flags, link_args: fuzz_flags, link_with: fuzzed_libs,
    include_directories: [dht_include, dht_src], dependencies: fmt_dep)
  fuzzers = {'wire': fuzz_wire}

  if builds_apps
    fuzzed_table_lib = static_library('fuzzed_table', server_common_sources,
      files(
        '../../libdht/testing/src/time/drifting_clock.cc',
        '../../libdht/testing/src/fake_entries.cc',
        '../../libdht/testing/src/fake_operations.cc',
        '../../libdht/testing/src/fake_table.cc',
        '../../libdht/testing/src/time/manual_scheduler.cc',
        '../../libdht/testing/src/time/timeline.cc',
      ),
      cpp_args: fuzz_flags, include_directories: [server_include, dht_testing_include],
      dependencies: [crypto_dep, fmt_dep])
    fuzz_files = executable('fuzz_files', 'files_fuzz.cc', dht_import_sources,
      files('../../libdht/server/src/config/config_file.cc'),
      cpp_args: fuzz_flags, link_args: fuzz_flags, link_with: [fuzzed_table_lib, fuzzed_libs],
      include_directories: [server_include, dht_tool_include], dependencies: [crypto_dep, fmt_dep, simdjson_dep])
    fuzzers += {'files': fuzz_files}
    client_sources = server_native_sources + files('../../libdht/src/client_server/request_server.cc',
                                                   '../../libdht/src/client_server/served_subscriptions.cc',
                                                   '../../libdht/src/client/upgrade.cc')
    http_sources = server_http_sources + files('../../libdht/src/coordination/snapshot_reader.cc',
                                               '../../libdht/src/coordination/watch_state.cc')
    foreach name, sources : {'http': http_sources, 'redis': server_redis_sources, 'client': client_sources}
      fuzzer = executable('fuzz_' + name, sources, name + '_fuzz.cc',
        cpp_args: fuzz_flags, link_args: fuzz_flags, link_with: [fuzzed_table_lib, fuzzed_libs],
        include_directories: [server_include, dht_testing_include,
                              include_directories('../unit/server', '../unit/redis')],
        dependencies: [llhttp_dep, json_dep, crypto_dep, fmt_dep, threads_dep])
      fuzzers += {name: fuzzer}
    endforeach
  endif

  # With a fixed seed and number of inputs, the speed of the machine does not decide what is tried.
  fuzz_inputs = {'client': 10000, 'files': 25000, 'http': 10000, 'redis': 10000, 'wire': 100000}
  fuzz_limits = ['-timeout=10', '-rss_limit_mb=2048']
  foreach name, fuzzer : fuzzers
    test('fuzz_' + name, fuzzer, args: [fuzz_limits, '-seed=1', '-runs=@0@'.format(fuzz_inputs[name])], suite: 'fuzz',
         timeout: 100)
    test('fuzz_long_' + name, fuzzer, args: [fuzz_limits, '-max_total_time=60'], suite: 'fuzz_long', timeout: 100)
  endforeach
endif
