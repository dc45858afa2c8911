project('fmt', 'cpp', version: '12.2.1', license: 'MIT')

fmt_lib = static_library('fmt', 'src/format.cc', 'src/os.cc', include_directories: 'include', pic: true,
                         install: true, override_options: ['warning_level=0', 'werror=false', 'unity=off'])
fmt_dep = declare_dependency(link_with: fmt_lib, include_directories: include_directories('include', is_system: true))
