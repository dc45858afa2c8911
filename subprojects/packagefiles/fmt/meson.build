project('fmt', 'cpp', version: '12.2.1', license: 'MIT')

# A program may bring another fmt, so the symbols of this copy have an inline namespace of their own.
headers_dep = declare_dependency(
  include_directories: include_directories('include', is_system: true),
  compile_args: ['-DFMT_BEGIN_NAMESPACE=namespace fmt { inline namespace in_libdht {', '-DFMT_END_NAMESPACE=}}'])
# This library is not installed, so Meson puts its objects into each installed library that uses it.
fmt_lib = static_library('fmt', 'src/format.cc', 'src/os.cc', dependencies: headers_dep, pic: true,
                         override_options: ['warning_level=0', 'werror=false', 'unity=off'])
fmt_dep = declare_dependency(link_with: fmt_lib, dependencies: headers_dep, variables: {'bundled': 'true'})
