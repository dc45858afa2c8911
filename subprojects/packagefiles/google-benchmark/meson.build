project('google-benchmark', 'cpp', version: '1.9.5', license: 'Apache-2.0')

sources = []
foreach name : ['benchmark', 'benchmark_api_internal', 'benchmark_name', 'benchmark_register', 'benchmark_runner',
                'check', 'colorprint', 'commandlineflags', 'complexity', 'console_reporter', 'counter', 'csv_reporter',
                'json_reporter', 'perf_counters', 'reporter', 'statistics', 'string_util', 'sysinfo', 'timers']
  sources += 'src' / name + '.cc'
endforeach
headers_dep = declare_dependency(include_directories: include_directories('include', is_system: true),
                                 compile_args: '-DBENCHMARK_STATIC_DEFINE', dependencies: dependency('threads'))
benchmark_lib = static_library('google_benchmark', sources, dependencies: headers_dep,
                               override_options: ['warning_level=0', 'werror=false', 'unity=off'])
google_benchmark_dep = declare_dependency(link_with: benchmark_lib, dependencies: headers_dep)
