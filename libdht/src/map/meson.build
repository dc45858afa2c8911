dht_map_sources = files(
  'cluster_map.cc',
  'cluster_map_codec.cc',
  'copy_fault.cc',
  'map_change.cc',
  'map_difference.cc',
  'map_head.cc',
  'node_record.cc',
  'partition_record.cc',
  'symptom.cc',
  'voters.cc',
  'warning.cc',
  'zones.cc',
)
dht_map_node_lib = static_library('dht_map', dht_map_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
dht_map_lib = [dht_map_node_lib, dht_client_protocol_lib]
