dht_pubsub_sources = files(
  'census.cc',
  'cluster_broker.cc',
  'frames.cc',
  'inbox.cc',
  'outbox.cc',
  'subscriber_table.cc',
  'subscription.cc',
)
dht_pubsub_lib = static_library('dht_pubsub', dht_pubsub_sources,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep])
