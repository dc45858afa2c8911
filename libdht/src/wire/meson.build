dht_wire_sources = files(
  'agreement.cc',
  'control.cc',
  'fragment.cc',
  'handshake.cc',
  'map_update.cc',
  'read_grant.cc',
  'report.cc',
  'requested_settings.cc',
  'scrub_record.cc',
  'static_list.cc',
)
dht_wire_node_lib = static_library('dht_wire', dht_wire_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
dht_wire_lib = [dht_wire_node_lib, dht_client_protocol_lib]
