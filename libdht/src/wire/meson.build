dht_wire_sources = files(
  'agreement.cc',
  'changes.cc',
  'client.cc',
  'control.cc',
  'data.cc',
  'fragment.cc',
  'frame.cc',
  'handshake.cc',
  'journal.cc',
  'map_update.cc',
  'report.cc',
  'requested_settings.cc',
  'stream.cc',
  'watch.cc',
)
dht_wire_lib = static_library('dht_wire', dht_wire_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
