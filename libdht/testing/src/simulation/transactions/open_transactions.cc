#include "open_transactions.h"

#include <fmt/format.h>

#include "model/reserved_keys.h"

namespace dht::testing::simulation {

std::optional<std::string> open_transaction(Cluster& cluster, const StorageWatch& storage_watch,
                                            const std::vector<std::size_t>& places) {
  for (const std::size_t place : places) {
    const ClusterMapPtr map = cluster.node(place).map();
    for (const auto& [name, entries] : storage_watch.room(place)) {
      const auto found = entries.lower_bound(base::kReservedKeyPrefix);
      if (found == entries.end() || !base::is_reserved_key(found->first) || name.first != map->table()) continue;
      if (map->partitions[name.second].is_held_by(cluster.node(place).id()))
        return fmt::format("at rest node{} has an intent or a decision in partition {}", place, name.second);
    }
  }
  for (const std::size_t place : places) {
    if (const std::optional<IntentStatus> intent = cluster.node(place).status().oldest_intent)
      return fmt::format("at rest the status of node{} names an intent in partition {}", place, intent->partition);
  }
  return std::nullopt;
}

}  // namespace dht::testing::simulation
