# The CMake package. Meson's module for CMake is not used, because it needs CMake on the machine that builds.
cmake_values = {
  'version': meson.project_version(),
  'pointer_bytes': cpp.sizeof('void*'),
  'libdir': get_option('prefix') / get_option('libdir'),
  'includedir': get_option('prefix') / get_option('includedir'),
  'dht_links': is_fmt_bundled ? '' : 'fmt',
  'server_links': get_variable('server_links', ''),
  'fmt_file': fmt_file,
  'definitions': coroutine_args == [] ? '' : 'ASIO_HAS_CO_AWAIT',
  'library_type': get_option('default_library') == 'static' ? 'STATIC' : 'SHARED',
}
foreach name : ['dht-config.cmake', 'dht-config-version.cmake']
  configure_file(input: name + '.in', output: name, configuration: cmake_values,
                 install_dir: get_option('libdir') / 'cmake' / 'dht', install_tag: 'devel')
endforeach
