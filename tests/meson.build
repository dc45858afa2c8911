# Tests take longer to compile than to run. So they have little optimization, and assertions that compile to few
# instructions.
doctest_args = ['-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS', {'0': '-O0', '1': '-O1'}.get(get_option('optimization'), '-Og')]
# They use the library's inner classes, and so its Asio. The examples and tests/consumer use the program's.
doctest_dep = declare_dependency(dependencies: [doctest_header_dep, asio_dep], compile_args: doctest_args)
doctest_main = static_library('doctest_main', 'doctest_main.cc', dependencies: doctest_dep, cpp_args: '-O0')
doctest_main_dep = declare_dependency(link_with: doctest_main, dependencies: doctest_dep)

# For tests that spend little time in their own code. The optimizer doubles the time to compile them.
light_test_args = ['-O0']
# The linker keeps the first copy of each template, and the library is much slower with those of such a test. So the
# library's objects come first.
optimized_objects = []
if get_option('optimization') != '0' and get_option('default_library') == 'static'
  foreach part : dht_parts
    optimized_objects += part.extract_all_objects(recursive: false)
  endforeach
endif

# Nearly every test program is one unit. Meson 1.0 cannot extract the objects of a target, as planted bugs do, if its
# number of files is a multiple of the size.
in_units = get_option('unity') == 'off' ? ['unity=on', 'unity_size=40'] : []

# The thread sanitizer finds nothing in programs with one thread.
many_threads_only = get_option('b_sanitize').contains('thread')

# For tests in Python, which import tests/harness.
harness_env = {'PYTHONPATH': meson.current_source_dir()}
python = import('python').find_installation()
sh = find_program('sh')

subdir('runner')
subdir('unit')
if not many_threads_only
  subdir('scenario')
  subdir('sim')
endif
subdir('integration')
subdir('tool')
subdir('compatibility')
subdir('bench')
subdir('fuzz')
subdir('consumer')
subdir('structure')
subdir('docs')
subdir('systems')

# The suites of these folders are steps of tests/run.sh, which installs what they need.
if get_option('all_checks')
  assert(builds_apps and dht_rocksdb_dep.found() and has_tls and get_option('b_sanitize') == 'none',
         '-Dall_checks=true needs the programs, RocksDB and TLS, and no sanitizer')
  # Debian's Python modules, such as redis and yaml, are for this interpreter.
  system_python = find_program('/usr/bin/python3', 'python3')
  subdir('sim/planted')
  subdir('bench/counts')
  subdir('chaos')
  subdir('consumer/host')
  subdir('deploy')
  subdir('disks')
  subdir('failover')
  subdir('jobs')
  subdir('kubernetes')
  subdir('lint')
  subdir('package')
  subdir('redis')
  subdir('security')
  subdir('ui')
  subdir('upgrade')
endif
