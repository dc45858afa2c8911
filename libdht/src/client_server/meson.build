dht_client_server_sources = files(
  'request_server.cc',
  'served_subscriptions.cc',
)
dht_client_server_lib = static_library('dht_client_server', dht_client_server_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
