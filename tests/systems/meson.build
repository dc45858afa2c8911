# Sanitizers make no difference to this test.
if get_option('b_sanitize') == 'none'
  test('not_linux', sh, args: files('not_linux.sh'), suite: 'systems', timeout: 120)
  test('missing_tools', sh, args: files('missing_tools.sh'), suite: 'systems', timeout: 120)
endif

if get_option('all_checks')
  # -O0 saves time, and shows as well that the code compiles and runs there.
  test('debian13', sh, args: files('debian13.sh'), env: {'DHT_TEST_DOWNLOADS': '1', 'CXXFLAGS': '-O0'},
       suite: 'debian13', timeout: 3600, priority: 10)
  foreach step : ['macos', 'arm64']
    test(step, sh, args: [files('cross.sh'), step], env: {'DHT_TEST_DOWNLOADS': '1'}, suite: step, timeout: 3600,
         priority: 10)
  endforeach
  test('newest', sh, args: files('newest.sh'), suite: 'newest', timeout: 3600, priority: 10)
  test('rocksdb_versions', sh, args: files('rocksdb.sh'), env: {'DHT_TEST_DOWNLOADS': '1'},
       depends: [doctest_main, dht_testing_lib, dht_lib], suite: 'rocksdb', timeout: 3600, priority: 10)
endif
