dht_lease_sources = files(
  'disk_monitor.cc',
  'lease_table.cc',
  'leader_lease.cc',
  'node_lease.cc',
  'rules.cc',
  'election_timer.cc',
)
dht_lease_lib = static_library('dht_lease', dht_lease_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
