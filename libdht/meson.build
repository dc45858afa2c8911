dht_include = include_directories('include')
dht_src = include_directories('src')

# One convenience library per folder; the order is the direction of the includes. They are joined to one libdht.
subdir('src/base')
subdir('src/codec')
subdir('src/map')
subdir('src/wire')
subdir('src/agreement')
subdir('src/lease')
subdir('src/plan')
subdir('src/leader')
subdir('src/membership')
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
installed_library = {'version': meson.project_version(), 'soversion': abi_version, 'install': true,
                     'install_rpath': '$ORIGIN'}
# With this path the installed programs find the shared libraries below any prefix.
program_rpath = get_option('default_library') == 'static' ? '' : get_option('prefix') / get_option('libdir')

dht_parts = [dht_base_lib, dht_codec_lib, dht_map_lib, dht_wire_lib, dht_agreement_lib, dht_lease_lib, dht_plan_lib,
             dht_leader_lib, dht_membership_lib, dht_replica_lib, dht_storage_lib, dht_pubsub_lib, dht_net_lib,
             dht_node_lib, dht_client_lib, dht_client_server_lib, dht_coordination_lib]
dht_lib = library('dht', link_whole: dht_parts, dependencies: [fmt_dep, threads_dep], kwargs: installed_library)
install_subdir('include/dht', install_dir: get_option('includedir'), install_tag: 'devel')

# dht/asio.h is part of the public interface, so users compile against Asio.
dht_dep = declare_dependency(link_with: dht_lib, include_directories: dht_include, dependencies: [asio_dep])
meson.override_dependency('dht', dht_dep)

pkgconfig = import('pkgconfig')
pkgconfig.generate(dht_lib, name: 'dht', filebase: 'dht', description: 'A hash table spread over many processes',
                   extra_cflags: ['-DASIO_STANDALONE', '-DASIO_HAS_CO_AWAIT'])

if builds_tests or get_option('testing_library')
  subdir('testing')
endif
subdir('rocksdb')
subdir('gnutls')
subdir('server')
subdir('cmake')
