project('google-benchmark', 'cpp', version: '1.10.0', license: 'Apache-2.0')

# As in the library's own build, every source file but that of main() belongs to the library.
sources = run_command('find', 'src', '-name', '*.cc', '!', '-name', 'benchmark_main.cc', check: true).stdout().split()
headers_dep = declare_dependency(include_directories: include_directories('include', is_system: true),
                                 compile_args: '-DBENCHMARK_STATIC_DEFINE', dependencies: dependency('threads'))
benchmark_lib = static_library('google_benchmark', sources, dependencies: headers_dep,
                               override_options: ['warning_level=0', 'werror=false', 'unity=off'])
google_benchmark_dep = declare_dependency(link_with: benchmark_lib, dependencies: headers_dep)
