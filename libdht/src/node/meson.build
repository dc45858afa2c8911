dht_node_sources = files(
  'join/copy_throttle.cc',
  'join/join_upload.cc',
  'membership_factory.cc',
  'node.cc',
  'node_impl.cc',
  'node_operations.cc',
  'node_status.cc',
  'node_transactions.cc',
  'runtime/memory_limit.cc',
  'runtime/default_parts.cc',
  'runtime/last_leave.cc',
  'runtime/node_setup.cc',
  'session/copy_queue.cc',
  'session/copy_sender.cc',
  'session/evictor.cc',
  'session/expiry_sweep.cc',
  'session/forwarder.cc',
  'session/founding_copy.cc',
  'session/join_source.cc',
  'session/journal_sweep.cc',
  'session/map_follower.cc',
  'session/operation_table.cc',
  'session/partition_dropper.cc',
  'session/partition_hold.cc',
  'session/partition_table.cc',
  'session/peer_server.cc',
  'session/primary.cc',
  'session/replication_streams.cc',
  'session/request_router.cc',
  'session/retained_copies.cc',
  'session/session.cc',
  'watch/cut_finder.cc',
  'watch/page_reader.cc',
  'watch/prefix_reader.cc',
  'watch/watch_service.cc',
)
release_number = 0
foreach part : meson.project_version().split('.')
  release_number = 1000 * release_number + part.to_int()
endforeach
dht_node_args = ['-DDHT_RELEASE=@0@'.format(release_number)]
dht_node_lib = static_library('dht_node', dht_node_sources, cpp_args: dht_node_args,
  include_directories: [dht_include, dht_src], dependencies: [fmt_dep, asio_dep])
