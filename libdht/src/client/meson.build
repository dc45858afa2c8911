dht_client_sources = files(
  'client.cc',
  'client_connection.cc',
  'client_transport.cc',
  'dispatcher.cc',
  'lock.cc',
  'mirror.cc',
  'mirrored_entries.cc',
  'request.cc',
  'request_server.cc',
  'server_pool.cc',
  'snapshot_reader.cc',
  'upgrade.cc',
  'watch.cc',
  'watch_state.cc',
)
dht_client_lib = static_library('dht_client', dht_client_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep, asio_dep])
