dht_coordination_sources = files(
  'lock.cc',
  'mirror.cc',
  'prefixed_table.cc',
  'queue/queue_calls.cc',
  'queue/take.cc',
  'queue/worker.cc',
  'snapshot_reader.cc',
  'transact/attempt_table.cc',
  'transact/key_claims.cc',
  'transact/transaction_loop.cc',
  'transact/write_buffer.cc',
  'wait_lines.cc',
  'watch.cc',
  'watch_state.cc',
)
dht_coordination_lib = static_library('dht_coordination', dht_coordination_sources, cpp_args: fuzzed,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep, asio_dep])
