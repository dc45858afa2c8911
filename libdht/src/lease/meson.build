dht_lease_sources = files(
  'disk_monitor.cc',
  'lease_table.cc',
  'leader_lease.cc',
  'node_lease.cc',
  'rules.cc',
  'election_timer.cc',
)
