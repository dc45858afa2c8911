dht_client_transport_sources = dht_loop_sources + files('client_connection.cc', 'client_transport.cc')
dht_client_sources = dht_client_transport_sources + files(
  'client.cc',
  'client_broker.cc',
  'dispatcher.cc',
  'request.cc',
  'server_pool.cc',
)
dht_client_lib = static_library('dht_client', dht_client_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep, asio_dep])
