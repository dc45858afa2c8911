# The shared libraries, linked from the objects of the static ones, because a second build would take minutes.
shared_dht = shared_library('dht', link_whole: dht_parts, dependencies: [fmt_dep, threads_dep], kwargs: exported_symbols)
shared_gnutls = shared_library('dht-gnutls', objects: dht_gnutls_lib.extract_all_objects(recursive: false),
                               dependencies: [crypto_dep, threads_dep], link_language: 'cpp', kwargs: exported_symbols)
shared_libraries = [
  shared_library('dht-server', link_whole: server_parts, link_with: [shared_dht, shared_gnutls],
                 dependencies: server_links_dep, kwargs: exported_symbols),
  shared_library('dht-rocksdb', objects: dht_rocksdb_lib.extract_all_objects(recursive: false), link_with: shared_dht,
                 dependencies: [rocksdb_dep, fmt_dep, threads_dep], link_language: 'cpp', kwargs: exported_symbols),
]
test('host', sh, args: [files('run.sh'), meson.project_build_root(), meson.project_source_root() / 'build' / 'newest',
                        meson.current_build_dir()],
     depends: [installed, shared_libraries], suite: 'package', timeout: 600)
