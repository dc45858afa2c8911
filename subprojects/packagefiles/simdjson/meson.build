project('simdjson', 'cpp', version: '5.6.1', license: 'Apache-2.0')

simdjson_lib = static_library('simdjson', 'singleheader/simdjson.cpp',
                              override_options: ['warning_level=0', 'werror=false'])
simdjson_dep = declare_dependency(link_with: simdjson_lib, include_directories: 'singleheader')
