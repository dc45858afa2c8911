dht_net_sources = files(
  'accepted_connection.cc',
  'asio_scheduler.cc',
  'accepted_connections.cc',
  'name_resolver.cc',
  'opened_connection.cc',
  'own_threads.cc',
  'send_queue.cc',
  'peer_connection.cc',
  'peer_listener.cc',
  'opened_connections.cc',
  'read_buffer.cc',
  'socket_options.cc',
  'tcp_transport.cc',
)
dht_net_lib = static_library('dht_net', dht_net_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep, asio_dep])
