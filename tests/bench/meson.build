# The operations of whole nodes. Needs no benchmark library.
bench_table = executable('bench_table', 'table_bench.cc', dependencies: [dht_dep, fmt_dep])
benchmark('table', bench_table, args: '--brief', timeout: 300)

# On virtual time, so it is a test, too.
bench_round_trips = executable('bench_round_trips', 'round_trips.cc', dependencies: [dht_testing_dep, fmt_dep],
                               cpp_args: light_test_args)
if get_option('b_sanitize') == 'none'
  test('bench_round_trips', bench_round_trips, suite: 'scenario', timeout: 300)
endif

test('compare_page', python, args: ['-B', files('compare/page_test.py')])

# Three durable nodes through restarts, a kill, a join, a leave and an export. Needs no benchmark library.
if builds_apps and dht_rocksdb_dep.found()
  real_size_args = ['-B', files('real_size/run.py'), dhtd_exe, dht_exe, '--brief']
  benchmark('real_size', python, env: harness_env, timeout: 600, args: real_size_args)
  benchmark('real_size_absence', python, env: harness_env, timeout: 600,
            args: [real_size_args, '--replicas=2', '--millions', '--steps', 'absence'])
  benchmark('huge_set', python, env: harness_env, timeout: 300,
            args: ['-B', files('huge_set.py'), dhtd_exe, dht_exe, '--members=50000', '--disk'])
  benchmark('scrub', python, env: harness_env, timeout: 300, args: ['-B', files('scrub.py'), dhtd_exe, '--brief'])
  benchmark('room', python, env: harness_env, timeout: 600,
            args: ['-B', files('room/run.py'), dhtd_exe, dht_exe, '--megabytes=200', '--memory=70', '--disk=70',
                   '--refill=5000'])
endif

if builds_apps
  subdir('processes')
  benchmark('isolation', python, env: harness_env, timeout: 300,
            args: ['-B', files('isolation/run.py'), dhtd_exe, '--seconds=2', 'multi-sinter', 'hset', 'expire',
                   'subscribers'])
endif

# Microbenchmarks. As tests they only show that they run, and those named "large..." are left out. For figures build
# with --buildtype=release and run them by hand.
hiredis_dep = dependency('hiredis', required: false, include_type: 'system')
benchmark_dep = dependency('benchmark', required: get_option('bench'))

if benchmark_dep.found()
  bench_args = ['--benchmark_min_time=0.01', '--benchmark_filter=-large']

  bench_storage = executable('bench_storage', 'storage_bench.cc', include_directories: [dht_include, dht_src],
                             link_with: [dht_storage_lib, dht_base_lib],
                             dependencies: [benchmark_dep, fmt_dep])
  test('bench_storage', bench_storage, suite: 'bench', args: bench_args, timeout: 120)

  if dht_rocksdb_dep.found()
    bench_rocksdb = executable('bench_rocksdb', 'rocksdb_bench.cc', include_directories: dht_src,
                               dependencies: [dht_rocksdb_dep, benchmark_dep])
    test('bench_rocksdb', bench_rocksdb, suite: 'bench', args: bench_args, timeout: 120)
  endif

  foreach name : ['cluster_map', 'wire']
    bench_cluster = executable('bench_' + name, name + '_bench.cc', include_directories: [dht_include, dht_src],
                               link_with: [dht_wire_lib, dht_map_lib, dht_codec_lib, dht_base_lib],
                               dependencies: [benchmark_dep, fmt_dep])
    test('bench_' + name, bench_cluster, suite: 'bench', args: bench_args, timeout: 120)
  endforeach

  # With the allocator of dhtd: another thread than the clients' frees what is evicted, and this is slow with glibc's.
  bench_eviction = executable('bench_eviction', 'eviction_bench.cc',
                              dependencies: [dht_dep, fmt_dep, builds_apps ? jemalloc_dep : []])
  test('bench_eviction', bench_eviction, suite: 'bench', args: '--brief', timeout: 120)

  subdir('growth')

  if builds_apps
    bench_http = executable('bench_http', 'http_bench.cc', include_directories: [server_include],
                            dependencies: [benchmark_dep, dht_server_dep, dht_testing_dep, server_uses])
    test('bench_http', bench_http, suite: 'bench', args: bench_args, timeout: 120)

    # The programs that compare.sh measures with. The short run here only shows that they work.
    bench_ruler = executable('bench_ruler', 'compare/ruler.cc')
    bench_mixed_load = executable('bench_mixed_load', 'compare/mixed_load/mixed_load.cc', 'compare/mixed_load/speech.cc')
    bench_turn_load = executable('bench_turn_load', 'compare/turn_load.cc')
    bench_transfer_load = []
    if crypto_dep.found()
      bench_transfer_load = executable('bench_transfer_load', 'compare/transfer_load.cc',
                                       dependencies: [dht_dep, dht_gnutls_dep, crypto_dep, fmt_dep, threads_dep])
      executable('bench_zipf_load', 'compare/zipf_load.cc', dependencies: [crypto_dep, fmt_dep, threads_dep])
    endif
    bench_client = hiredis_dep.found() ? executable('bench_client', 'client_bench.cc', 'table_calls.cc',
                                                    dependencies: [dht_dep, fmt_dep, hiredis_dep]) : []
    brief_parts = ['single', 'forwarded', 'copies', 'connections', 'threads', 'idle', 'start', 'tail', 'move', 'growth',
                   'memory', 'cluster', 'hashes', 'pubsub', 'listings', 'ends', 'huge', 'queues']
    if dht_rocksdb_dep.found()
      brief_parts += ['disk', 'watches']
      brief_parts += crypto_dep.found() ? ['breadth', 'transfers'] : []
      brief_parts += has_tls ? ['transact'] : []
    endif
    if hiredis_dep.found()
      brief_parts += ['client', 'interfaces']
    endif
    benchmark('export_import', python, env: harness_env, depends: [dhtd_exe, dht_exe], timeout: 120,
              args: ['-B', files('export_import.py'), meson.project_build_root(), '100000'])
    benchmark('watch', python, env: harness_env, timeout: 300,
              args: ['-B', files('watch/run.py'), dhtd_exe, '--dht', dht_exe, '--quick', 'watchers', 'rate', 'export'])
    benchmark('compare', python, env: harness_env, timeout: 300,
              depends: [dhtd_exe, bench_ruler, bench_mixed_load, bench_turn_load, bench_transfer_load, bench_client],
              args: ['-B', files('compare/compare.py'), meson.project_build_root(), '--brief',
                     '--redis-server=redis-server', brief_parts])
  endif
endif
