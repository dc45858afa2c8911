dht_pubsub_sources = files(
  'cluster_broker.cc',
  'outbox.cc',
  'subscriber_table.cc',
)
dht_pubsub_node_lib = static_library('dht_pubsub', dht_pubsub_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
