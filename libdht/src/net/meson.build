# A Client needs these, too. They are compiled with it.
dht_loop_sources = files(
  'asio_scheduler.cc',
  'name_resolver.cc',
  'own_loop.cc',
  'own_threads.cc',
  'read_buffer.cc',
  'socket_options.cc',
)
dht_net_sources = files(
  'accepted_connection.cc',
  'accepted_connections.cc',
  'opened_connection.cc',
  'send_queue.cc',
  'peer_connection.cc',
  'peer_listener.cc',
  'opened_connections.cc',
  'tcp_transport.cc',
  'watched_socket.cc',
)
dht_net_lib = static_library('dht_net', dht_net_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep, asio_dep])
