#include "copies.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

/// The first key in which the entries of two nodes differ.
std::string first_difference(const StorageWatch::PartitionEntries& a, const StorageWatch::PartitionEntries& b) {
  const auto [in_a, in_b] = std::mismatch(a.begin(), a.end(), b.begin(), b.end());
  if (in_a != a.end() && in_b != b.end()) return std::min(in_a->first, in_b->first);
  return in_a != a.end() ? in_a->first : in_b->first;
}

}  // namespace

std::optional<std::string> difference_of_copies(World& world, const StorageWatch& storage_watch) {
  const ClusterMapPtr map = world.newest_map();
  std::map<NodeId, std::size_t> places;
  for (const std::size_t place : world.running())
    places[world.cluster().node(place).id()] = place;
  for (PartitionId partition = 0; partition < map->partitions.size(); ++partition) {
    const PartitionRecord& record = map->partitions[partition];
    const std::size_t primary = places.at(record.primary);
    const StorageWatch::PartitionEntries& original = storage_watch.of(primary, map->table(), partition);
    for (const NodeId backup : record.backups) {
      const std::size_t place = places.at(backup);
      const StorageWatch::PartitionEntries& copy = storage_watch.of(place, map->table(), partition);
      if (copy != original)
        return fmt::format("{} and its backup {} differ in {}, of partition {}", world.name(primary), world.name(place),
                           first_difference(original, copy), partition);
    }
  }
  return std::nullopt;
}

}  // namespace dht::testing::simulation
