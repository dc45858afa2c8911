#include "lifecycle/part_options.h"

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <system_error>
#include <vector>

#include <asio/ip/host_name.hpp>

#include "redis/topology/slot_map.h"

namespace dhtd {
namespace {

/// Returns the host without the brackets of an IPv6 address, because dht::Address stores it without them.
std::string bare_host(const std::string& host) {
  const bool bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  return bracketed ? host.substr(1, host.size() - 2) : host;
}

/// See redis::metadata_for.
std::string sentinel_address(const dht::ServerOptions& options) {
  if (!options.sentinel_port) return {};
  return options.advertise_sentinel.empty() ? std::to_string(*options.sentinel_port) : options.advertise_sentinel;
}

}  // namespace

dht::NodeOptions to_node_options(const dht::ServerOptions& options) {
  dht::NodeOptions node;
  node.listen = listen_address(options);
  node.advertise = options.advertise.empty() ? node.listen : options.advertise;
  node.name = options.name.empty() ? node.advertise : options.name;
  node.metadata = redis::metadata_for(cluster_address(options), options.advertise_redis, sentinel_address(options));
  node.join = options.join;
  node.discover_seeds = options.discover_seeds;
  node.expect = options.expect;
  node.zone = options.zone;
  node.weight = options.weight;
  node.scrub_interval = options.scrub_interval;
  node.scrub_bytes_per_s = options.scrub_bytes_per_s;
  node.partitions = options.partitions;
  node.replicas = options.replicas;
  node.min_copies = options.min_copies;
  node.leave_on_destruction = false;  // the StopSequence does that
  node.forward_after_last_leave = true;
  node.stop_waits_for_members = options.stop_waits_for_members;
  node.balance_bytes = options.balance_bytes;
  node.read_at_backups = options.read_at_backups;
  node.when_full = options.when_full;
  node.lease = options.lease;
  node.max_key_bytes = options.max_key_bytes;
  node.max_value_bytes = options.max_value_bytes;
  node.max_memory_bytes = options.max_memory_bytes;
  // The listener limits requests fairly. The node's own limit is higher, because it would refuse any client.
  node.max_requests_in_flight = std::max<std::size_t>(1'000'000, 4 * options.max_connections);
  node.return_patience = options.return_patience;
  node.move_bytes_per_s = options.move_bytes_per_s;
  node.index_prefixes = options.index_prefixes;
  node.keep_protocol = options.keep_protocol;
  node.watch_history_bytes = options.watch_history_bytes;
  return node;
}

dht::RocksdbOptions to_disk_options(const dht::ServerOptions& options) {
  return {.directory = options.data_dir,
          .sync_answers = options.sync_answers,
          .cache_bytes = options.cache_bytes,
          .read_threads = options.read_threads != 0 ? options.read_threads
                                                    : std::max(dht::kDefaultReadThreads, 2 * options.threads),
          .log = options.log,
          .replace_damaged = options.replace_damaged,
          .max_disk_bytes = options.max_disk_bytes,
          .write_buffer_bytes = options.write_buffer_bytes};
}

http::Limits to_limits(const dht::ServerOptions& options) {
  http::Limits limits;
  limits.max_key_bytes = options.max_key_bytes;
  limits.max_value_bytes = options.max_value_bytes;
  limits.max_batch_bytes = options.max_batch_bytes;
  limits.max_in_flight = options.max_in_flight;
  limits.wall_clock_s = []() -> std::int64_t { return std::time(nullptr); };
  return limits;
}

std::string listen_address(const dht::ServerOptions& options) {
  return to_string(dht::Address{bare_host(options.host), options.port});
}

http::AllowedHosts allowed_hosts(const dht::ServerOptions& options) {
  http::AllowedHosts hosts(options.allowed_hosts);
  std::error_code ignored;  // on an error `host_name` returns an empty name
  hosts.add(asio::ip::host_name(ignored));
  for (const std::string& name : {options.host, options.advertise, options.name})
    hosts.add(name);
  for (const dht::NamedAddress& peer : dht::parse_peer_list(options.join).value_or(std::vector<dht::NamedAddress>()))
    hosts.add(peer.address.host);
  return hosts;
}

dht::Address cluster_address(const dht::ServerOptions& options) {
  return dht::parse_address(options.advertise_redis_cluster)
      .value_or(dht::Address{.port = options.redis_cluster_port.value_or(0)});
}

}  // namespace dhtd
