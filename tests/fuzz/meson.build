# libFuzzer targets. They link the libraries, whose parsers have the arguments `fuzzed`:
#   CC=clang-22 CXX=clang++-22 meson setup build-fuzz -Dfuzz=true -Db_sanitize=address,undefined -Db_lundef=false
#   meson test -C build-fuzz --suite fuzz
if get_option('fuzz')
  if cpp.get_id() != 'clang' or get_option('b_sanitize') != 'address,undefined'
    error('The fuzz targets need clang (libFuzzer) and its sanitizers: set CC=clang-22, CXX=clang++-22 and',
          '-Db_sanitize=address,undefined')
  endif

  fuzz_uses = {'wire': []}
  if builds_apps
    fuzz_uses += {'files': [dht_server_dep, server_uses, dht_import_dep]}
    foreach name : ['client', 'http', 'redis']
      fuzz_uses += {name: [dht_server_dep, server_uses]}
    endforeach
  endif
  fuzzers = {}
  foreach name, uses : fuzz_uses
    fuzzers += {name: executable('fuzz_' + name, name + '_fuzz.cc',
      cpp_args: fuzzed, link_args: '-fsanitize=fuzzer', dependencies: [dht_testing_dep, fmt_dep, uses],
      include_directories: builds_apps ? [server_include, include_directories('../unit/server', '../unit/redis')] : dht_src)}
  endforeach

  # With a fixed seed and number of inputs, the speed of the machine does not decide what is tried.
  fuzz_inputs = {'client': 10000, 'files': 25000, 'http': 10000, 'redis': 10000, 'wire': 100000}
  fuzz_limits = ['-timeout=10', '-rss_limit_mb=2048']
  foreach name, fuzzer : fuzzers
    test('fuzz_' + name, fuzzer, args: [fuzz_limits, '-seed=1', '-runs=@0@'.format(fuzz_inputs[name])], suite: 'fuzz',
         timeout: 100)
    test('fuzz_long_' + name, fuzzer, args: [fuzz_limits, '-max_total_time=60'], suite: 'fuzz_long', timeout: 100)
  endforeach
endif
