# spdlog and libdht must use the same fmt. The system's spdlog was built with the system's.
if is_fmt_wrapped
  subproject('spdlog')
endif
spdlog_dep = dependency('spdlog')

# The tests link this, too.
dhtd_log_dep = declare_dependency(
  include_directories: '.', dependencies: dht_dep,
  link_with: static_library('dhtd_log', 'log.cc', 'log_writer.cc', include_directories: server_headers,
                            dependencies: [spdlog_dep, json_dep, fmt_dep], override_options: rarely_run + in_units))

# A sanitizer has an allocator of its own.
jemalloc_dep = dependency('jemalloc', required: get_option('jemalloc').disable_auto_if(get_option('b_sanitize') != 'none'))

dhtd_exe = executable('dhtd',
  files('main.cc', 'signals.cc', 'supervisor.cc', jemalloc_dep.found() ? ['jemalloc.cc'] : []),
  cpp_args: [dht_rocksdb_dep.found() ? ['-DDHTD_WITH_ROCKSDB'] : [], jemalloc_dep.found() ? ['-DDHTD_WITH_JEMALLOC'] : []],
  dependencies: [dht_server_dep, dht_rocksdb_dep, dhtd_log_dep, man_page_dep, jemalloc_dep],
  override_options: in_units, install: true, install_rpath: program_rpath)

# systemd looks in lib/, whatever the directory of libraries is.
configure_file(input: 'dhtd.service.in', output: 'dhtd.service', install_dir: 'lib/systemd/system',
               configuration: {'bindir': get_option('prefix') / get_option('bindir')})
install_data('dhtd-time-sync.service', install_dir: 'lib/systemd/system')
