subdir('include/dht')
dht_include = include_directories('include')
dht_src = include_directories('src')

# g++ stops inlining when a unit has grown by 40 %. The large units on the path of a request reach that limit, and then
# call even the move constructor of a string.
more_inlined = cpp.get_id() == 'gcc' and get_option('optimization') == '3' ? ['--param=inline-unit-growth=100'] : []

# Most folders are a convenience library; the order is the direction of the includes. They are joined to one libdht.
subdir('src/base')
subdir('src/model')
subdir('src/table')
dht_base_lib = static_library('dht_base', dht_base_sources, dht_model_sources, dht_table_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
subdir('src/codec')
# The messages of a Client, and what else it needs of the next folders.
dht_client_protocol_sources = files(
  'src/client/upgrade.cc',
  'src/map/partitioner.cc',
  'src/pubsub/frames.cc',
  'src/pubsub/inbox.cc',
  'src/pubsub/prefixed_broker.cc',
  'src/pubsub/subscription.cc',
  'src/wire/changes.cc',
  'src/wire/client.cc',
  'src/wire/data.cc',
  'src/wire/frame.cc',
  'src/wire/journal.cc',
  'src/wire/stream.cc',
  'src/wire/watch.cc',
)
dht_client_protocol_lib = static_library('dht_client_protocol', dht_client_protocol_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
subdir('src/map')
subdir('src/wire')
subdir('src/agreement')
subdir('src/lease')
subdir('src/plan')
subdir('src/leader')
subdir('src/membership')
# These folders decide what the cluster does, and are off the path of a request. They share most of their headers.
dht_control_lib = static_library('dht_control',
  dht_agreement_sources, dht_lease_sources, dht_plan_sources, dht_leader_sources, dht_membership_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep], override_options: lightly_optimized)
subdir('src/replica')
subdir('src/storage')
subdir('src/pubsub')
subdir('src/net')
subdir('src/node')
subdir('src/client')
subdir('src/client_server')
subdir('src/coordination')

# Before 1.0 each minor version may change the binary interface, so the name of a shared library has both numbers.
version_parts = meson.project_version().split('.')
abi_version = version_parts[0] == '0' ? '0.' + version_parts[1] : version_parts[0]
# The linker of macOS has no version scripts.
exported_symbols = is_linux ? {'link_args': '-Wl,--version-script=' + meson.current_source_dir() / 'exports.map',
                               'link_depends': files('exports.map')} : {}
installed_library = {'version': meson.project_version(), 'soversion': abi_version, 'install': true,
                     'install_rpath': is_linux ? '$ORIGIN' : '@loader_path'} + exported_symbols
# With this path the installed programs find the shared libraries below any prefix.
program_rpath = get_option('default_library') == 'static' ? '' : get_option('prefix') / get_option('libdir')

dht_client_parts = [dht_base_lib, dht_codec_lib, dht_client_protocol_lib, dht_client_lib, dht_coordination_lib]
# The linker keeps the first copy of an inline function, so the part with little optimization comes last.
dht_node_parts = [dht_node_lib, dht_net_lib, dht_replica_lib, dht_storage_lib, dht_pubsub_node_lib, dht_map_node_lib,
                  dht_wire_node_lib, dht_client_server_lib, dht_control_lib]
# The classes of dht/asio.h run on the program's io_context, so they are compiled once more, with Asio's real name. A
# program that does not use them links none of this. The internal classes of this copy need other names.
if get_option('private_asio')
  program_loop = {
    'cpp_args': ['-Dnet=program_net', '-DClientConnection=ProgramClientConnection',
                 '-DConnectionContext=ProgramConnectionContext'],
    'include_directories': [dht_include, dht_src], 'dependencies': [fmt_dep, program_asio_dep]}
  dht_client_parts += static_library('dht_program_client', dht_client_transport_sources, kwargs: program_loop)
  dht_node_parts += static_library('dht_program_net', dht_net_sources, kwargs: program_loop)
endif
dht_parts = dht_client_parts + dht_node_parts
dht_lib = library('dht', link_whole: dht_parts, dependencies: [fmt_dep, iconv_dep, threads_dep],
                  kwargs: installed_library)
install_subdir('include/dht', install_dir: get_option('includedir'), install_tag: 'devel',
               exclude_files: 'meson.build')

# dht/asio.h is part of the public interface, so users compile against Asio.
dht_dep = declare_dependency(link_with: dht_lib, include_directories: dht_include, dependencies: program_asio_dep)
meson.override_dependency('dht', dht_dep)

# For a project that builds libdht and uses only a Client. It has the same objects as libdht, so a program may link
# both. An installation needs no such library.
dht_client_only_lib = static_library('dht-client', link_whole: dht_client_parts, build_by_default: false,
  dependencies: [is_fmt_bundled ? fmt_dep.as_link_whole() : fmt_dep, iconv_dep, threads_dep])
dht_client_dep = declare_dependency(link_with: dht_client_only_lib, include_directories: dht_include,
                                    dependencies: program_asio_dep)
meson.override_dependency('dht-client', dht_client_dep)

pkgconfig = import('pkgconfig')
fmt_to_link = fmt_file == '' ? fmt_dep : fmt_file
# Each library is named by its flags. Otherwise Meson would pass the macros of libdht's parts on to programs.
pkgconfig.generate(name: 'dht', filebase: 'dht', description: 'A hash table spread over many processes',
                   libraries: ['-L${libdir}', '-ldht', is_fmt_bundled ? [] : fmt_to_link, iconv_dep, threads_dep],
                   requires: found_asio_dep.type_name() == 'pkgconfig' ? found_asio_dep : [], extra_cflags: coroutine_args)
pkgconfig.generate(name: 'dht-client', filebase: 'dht-client', requires: 'dht', description: 'The client of libdht')

if builds_tests or get_option('testing_library')
  subdir('testing')
endif
subdir('rocksdb')
subdir('gnutls')
subdir('server')
subdir('cmake')
