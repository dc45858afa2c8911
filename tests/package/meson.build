# The ways in which users get the libraries and the programs. g++ has built the static libraries, and clang builds the
# shared ones. Each way is tried with both kinds of libraries and both compilers. tests/consumer has Meson with g++.
consumer_script = files('../consumer/run.sh')
test('cmake_static_gcc', sh, args: [consumer_script, meson.project_build_root(), 'cmake'], env: {'CXX': 'g++'},
     depends: installed, suite: 'package', timeout: 600)
test('pkg_config_static_clang', sh, args: [consumer_script, meson.project_build_root(), 'pkg-config'],
     env: {'CXX': 'clang++-22'}, depends: installed, suite: 'package', timeout: 600)

foreach way : ['subproject', 'fetch_content']
  test(way, sh, args: [files('check.sh'), way], suite: 'subproject', timeout: 3600, priority: 10)
endforeach

test('debian', sh, args: [files('check.sh'), 'debian', meson.project_build_root()], env: {'DHT_TEST_DOWNLOADS': '1'},
     depends: installed, suite: ['package', 'debian'], timeout: 900, priority: 10)
test('debian_pgo', sh, args: [files('check.sh'), 'debian'], env: {'DHT_TEST_DOWNLOADS': '1'}, suite: 'pgo',
     timeout: 3600, priority: 20)
test('first_year', sh, args: [files('check.sh'), 'first_year', meson.project_build_root()],
     env: {'DHT_TEST_DOWNLOADS': '1'}, depends: installed, suite: 'first_year', timeout: 1800)
