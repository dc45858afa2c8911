// ServedCluster: three nodes on virtual time, with a RedisService on node 1. Node i has the cluster port 7000 + i.
//
// Thread rule: one thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include <dht/testing/cluster.h>

#include "admin/node_cluster_admin.h"
#include "support/redis_wire.h"

namespace dhtd::testing {

/// `kept`: as after an upgrade, the cluster has protocol version 6.
enum class Protocol : std::uint8_t { newest, kept };

struct ServedCluster {
  explicit ServedCluster(std::optional<std::chrono::milliseconds> its_lease = {},
                         const dht::Partitioner* its_partitioner = nullptr, Protocol its_protocol = Protocol::newest)
      : lease(its_lease), partitioner(its_partitioner), protocol(its_protocol) {
    admin.set_partitioner(partitioner);
    service.now = [this] { return cluster.timeline().now(); };
  }

  /// Sends inline commands, and lets time pass until all are answered.
  std::string ask(RedisWire& wire, std::string_view lines) {
    std::string replies = wire.ask(lines);
    cluster.run_until(
        [&] {
          replies += wire.receive();
          return wire.session().phase() == listener::Phase::idle;
        },
        std::chrono::seconds(60));
    return replies;
  }
  /// Returns a key whose primary is `node`. Each `stem` gives another key.
  std::string key_at(std::size_t node, std::string stem = "k") {
    const dht::ClusterMapPtr map = admin.map();
    while (map->partitions[dht::HashSlotPartitioner().partition_of(stem, map->settings.partitions)].primary !=
           cluster.node(node).id())
      stem += 'x';
    return stem;
  }
  const std::optional<std::chrono::milliseconds> lease;
  const dht::Partitioner* const partitioner;
  const Protocol protocol;
  dht::testing::Cluster cluster{
      {.node = {.partitions = 16}, .on_new_process = [this](const dht::testing::NewProcess& process) {
         process.options.lease = lease;
         process.options.keep_protocol = protocol == Protocol::kept;
         process.parts.partitioner = partitioner;
         process.options.metadata = redis::metadata_for({.port = static_cast<std::uint16_t>(7000 + process.node)});
         return nullptr;
       }}};
  NodeClusterAdmin admin{cluster.node(1), ""};
  listener::ConnectionLimits limits;
  TestService service{cluster.node(1), admin, limits, {}, 7001};
  RedisWire plain{service};
  RedisWire routed{service, redis::View::cluster};
};

struct UnraisedCluster : ServedCluster {
  UnraisedCluster() : ServedCluster({}, nullptr, Protocol::kept) {}
};

}  // namespace dhtd::testing
