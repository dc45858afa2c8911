#include "open_transactions.h"

#include <algorithm>

#include <fmt/format.h>

#include "../trees/hidden_keys.h"
#include "model/reserved_keys.h"

namespace dht::testing::simulation {

std::optional<std::string> open_transaction(Cluster& cluster, const StorageWatch& storage_watch,
                                            const std::vector<std::size_t>& places) {
  const auto is_of_ledger = [](const auto& entry) {
    return base::is_reserved_key(entry.first) && !is_hidden_tree_key(entry.first);
  };
  for (const std::size_t place : places) {
    const ClusterMapPtr map = cluster.node(place).map();
    for (const auto& [name, entries] : storage_watch.room(place)) {
      if (name.first != map->table() || std::ranges::none_of(entries, is_of_ledger)) continue;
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
