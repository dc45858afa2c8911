# The durable storage: a library of its own, made where RocksDB is installed.
rocksdb_dep = dependency('rocksdb', version: '>=7', required: get_option('rocksdb').disable_auto_if(not is_linux))
if rocksdb_dep.found() and rocksdb_dep.version().version_compare('>=8.1') and rocksdb_dep.version().version_compare('<8.7')
  unsafe_version = ('RocksDB @0@ is not supported: in 8.1 to 8.6 a compaction can lose data after a read error. ' +
                    'Install RocksDB 8.7 or later.').format(rocksdb_dep.version())
  if get_option('rocksdb').enabled()
    error(unsafe_version)
  endif
  warning(unsafe_version, 'This build has no durable storage.')
  rocksdb_dep = dependency('', required: false)
endif
if rocksdb_dep.found()
  dht_rocksdb_include = include_directories('include')
  dht_rocksdb_src = include_directories('src')
  dht_rocksdb_sources = files(
    'src/partition/write_batch_builder.cc',
    'src/files/compaction_writes.cc',
    'src/database.cc',
    'src/files/deletion_guard.cc',
    'src/files/descriptor_file_system.cc',
    'src/files/directory.cc',
    'src/disk_levels.cc',
    'src/upkeep/disk_meter.cc',
    'src/files/disk_reserve.cc',
    'src/partition/entry_cache.cc',
    'src/failure.cc',
    'src/files/file_boundaries.cc',
    'src/layout.cc',
    'src/upkeep/mutable_options.cc',
    'src/open_batch.cc',
    'src/files/opening.cc',
    'src/partition/partition_reads.cc',
    'src/partition/partition_writes.cc',
    'src/upkeep/disk_space_reclaimer.cc',
    'src/files/range_scan.cc',
    'src/reclaim_policy.cc',
    'src/files/reserve_file_system.cc',
    'src/rocksdb_storage.cc',
    'src/files/set_aside.cc',
    'src/upkeep/stepwise_compaction.cc',
    'src/files/sync_number_file.cc',
    'src/partition/syncer.cc',
    'src/thread_pool.cc',
    'src/files/tuning.cc',
    'src/files/unpartitioned_files.cc',
    'src/upkeep/file_scrubber.cc',
    'src/files/log_history.cc',
    'src/files/log_order.cc',
    'src/files/table_checks.cc',
    'src/files/table_damage.cc',
    'src/upkeep/table_verification.cc',
    'src/files/unsynced_marker.cc',
    'src/upkeep/partition_compaction.cc',
    'src/partition/ingester.cc',
    'src/partition/partition_staging.cc',
    'src/partition/staged_copy.cc',
    'src/upkeep/count_check.cc',
    'src/upkeep/orphans.cc',
    'src/patches.cc',
    'src/partition/patched_entries.cc',
    'src/partition/partition_patches.cc',
  )
  dht_rocksdb_lib = library('dht-rocksdb', dht_rocksdb_sources,
    include_directories: [dht_include, dht_rocksdb_include, dht_rocksdb_src, dht_src], link_with: dht_lib,
    dependencies: [rocksdb_dep, fmt_dep, threads_dep], kwargs: installed_library, override_options: in_units)
  install_subdir('include/dht', install_dir: get_option('includedir'), install_tag: 'devel')

  dht_rocksdb_dep = declare_dependency(link_with: dht_rocksdb_lib, include_directories: dht_rocksdb_include,
                                       dependencies: dht_dep)
  meson.override_dependency('dht-rocksdb', dht_rocksdb_dep)
  pkgconfig.generate(name: 'dht-rocksdb', filebase: 'dht-rocksdb',
                     libraries: ['-L${libdir}', '-ldht-rocksdb',
                                 rocksdb_dep.type_name() == 'pkgconfig' ? [] : rocksdb_dep],
                     requires: ['dht', rocksdb_dep.type_name() == 'pkgconfig' ? rocksdb_dep : []],
                     description: 'The durable storage of libdht, kept by RocksDB')
else
  dht_rocksdb_dep = dependency('', required: false)
endif
