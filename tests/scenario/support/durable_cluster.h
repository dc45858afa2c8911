// Clusters whose nodes keep their entries on simulated disks, and what the tests of restarts ask of them.
//
// Thread rule: one thread.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <dht/testing/cluster.h>

namespace dht::testing {

inline ClusterOptions durable(std::size_t nodes, std::uint64_t seed = 7) {
  return {.nodes = nodes,
          .seed = seed,
          .node = {.partitions = 32},
          .durable = true,
          .sync_delay = std::chrono::milliseconds(2),
          .sync_delay_max = std::chrono::milliseconds(8)};
}

/// For tests that need a member without a copy of a partition, or a last copy after one failure.
inline ClusterOptions with_two_copies(ClusterOptions options) {
  options.node.replicas = 2;
  return options;
}

/// For tests of the private copy, which a server keeps after `GET /dht/leave`.
inline ClusterOptions with_serving_leavers(ClusterOptions options) {
  options.node.refuse_after_leave = false;
  return options;
}

/// Records the messages of nodes that cannot go on.
struct Failures {
  ClusterOptions watch(ClusterOptions options) {
    options.on_new_process = [this](const NewProcess& process) {
      process.options.on_failure = [this, i = process.node](std::string_view sentence) { of[i] = sentence; };
      return nullptr;
    };
    return options;
  }
  std::map<std::size_t, std::string> of{};  ///< by node
};

inline void put_all(Cluster& cluster, std::size_t through, int keys, const std::string& value) {
  for (int i = 0; i < keys; ++i)
    cluster.table(through).put("key" + std::to_string(i), value + std::to_string(i));
}

inline int found(Cluster& cluster, std::size_t through, int keys, const std::string& value) {
  int count = 0;
  for (int i = 0; i < keys; ++i) {
    const auto entry = cluster.table(through).get("key" + std::to_string(i));
    if (entry && entry->value.view() == value + std::to_string(i)) ++count;
  }
  return count;
}

inline bool is_whole(Cluster& cluster) {
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.is_running(i)) continue;
    const NodeStatus status = cluster.node(i).status();
    if (!status.ready || status.healthy != status.map->partitions.size()) return false;
  }
  return true;
}

/// Stops a node as SIGTERM does: the node steps aside first.
inline void stop_in_order(Cluster& cluster, std::size_t i) {
  const PendingStatus aside = cluster.step_aside(i);
  cluster.run_until([&] { return aside.is_done(); }, std::chrono::seconds(5));
  cluster.stop(i);
}

}  // namespace dht::testing
