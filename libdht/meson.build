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
subdir('src/net')
subdir('src/node')

dht_parts = [dht_base_lib, dht_codec_lib, dht_map_lib, dht_wire_lib, dht_agreement_lib, dht_lease_lib, dht_plan_lib,
             dht_leader_lib, dht_membership_lib, dht_replica_lib, dht_storage_lib, dht_net_lib, dht_node_lib]
dht_lib = library('dht', link_whole: dht_parts, dependencies: [fmt_dep, threads_dep], version: meson.project_version(),
                  install: true)
install_subdir('include/dht', install_dir: get_option('includedir'), install_tag: 'devel')

# dht/asio.h is part of the public interface, so users compile against Asio.
dht_dep = declare_dependency(link_with: dht_lib, include_directories: dht_include, dependencies: [asio_dep])
meson.override_dependency('dht', dht_dep)

pkgconfig = import('pkgconfig')
pkgconfig.generate(dht_lib, name: 'dht', filebase: 'dht', description: 'A hash table spread over many processes',
                   extra_cflags: ['-DASIO_STANDALONE'])

subdir('testing')
subdir('rocksdb')
subdir('gnutls')
