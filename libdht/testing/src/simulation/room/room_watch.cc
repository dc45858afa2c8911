#include "room_watch.h"

#include <algorithm>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

const LearnerRecord* learner_with_old_copy(const PartitionRecord& record, NodeId node) {
  const auto found = std::ranges::find(record.learners, node, &LearnerRecord::node);
  return found != record.learners.end() && found->has_old_copy ? &*found : nullptr;
}

/// The promised levels, computed without the library's code for them. The `excluded` members are about to go.
std::uint64_t allowed_level(const FiniteStore& store, const ClusterMap& map, PartitionId partition, NodeId node,
                            const std::map<NodeId, Instant>& excluded) {
  if (store.kind == FiniteStore::Kind::opaque_disk) return store.limit_bytes;
  const PartitionRecord& record = map.partitions[partition];
  const auto holders = [&](NodeState state) {
    const auto counts = [&](const NodeRecord& one) {
      return one.state == state && record.is_held_by(one.id) &&
             (state == NodeState::down || !excluded.contains(one.id));
    };
    return static_cast<std::size_t>(std::ranges::count_if(map.nodes, counts));
  };
  const bool catches_up = learner_with_old_copy(record, node) != nullptr;
  if (holders(NodeState::active) < (catches_up ? map.replicas() : map.copies.wanted_minimum)) return store.most_bytes();
  const bool is_repair = record.holders() - holders(NodeState::down) < map.replicas();
  return is_repair || store.is_disk() ? store.limit_bytes : store.limit_bytes - store.limit_bytes / 10;
}

/// Reads the flag of `StoredReplicaState::patched_from`, whose place is part of the released disk format.
bool has_begun_to_catch_up(std::string_view state) {
  constexpr std::size_t kFlagOffset = 2;
  return state.size() > kFlagOffset && state[kFlagOffset] != 0;
}

}  // namespace

void RoomWatch::on_new_map(const ClusterMapPtr& map) {
  const ClusterMapPtr before = maps_.empty() ? map : maps_.back().second;
  maps_.emplace_back(world_.timeline().now(), map);
  note_exclusions();
  if (world_.newest_map()->revision != map->revision) return;  // a later map may have dropped copies
  for (const std::size_t partition : map->partitions.differing_indices(before->partitions)) {
    for (const std::size_t place : world_.running())
      check_whole(place, static_cast<PartitionId>(partition), *map);
  }
}

void RoomWatch::note_exclusions() {
  const Instant now = world_.timeline().now();
  std::erase_if(excluded_at_, [&](const auto& item) { return now - item.second > plan_.lease(); });
  for (const std::size_t place : world_.running()) {
    for (const Symptom& symptom : world_.cluster().node(place).status().symptoms) {
      if (symptom.kind == Symptom::Kind::excluded) excluded_at_[symptom.node] = now;
    }
  }
}

/// A crash can undo a drop, and bring back an old copy. That may even be from the time before the first put.
void RoomWatch::on_start(std::size_t place) {
  std::erase_if(dropped_, [&](const auto& copy) { return copy.first == place; });
  std::erase_if(begun_empty_, [&](const auto& copy) {
    return copy.first == place && storage_watch_.of(place, world_.home(), copy.second).empty();
  });
}

void RoomWatch::check_whole(std::size_t place, PartitionId partition, const ClusterMap& map) {
  const PartitionRecord& record = map.partitions[partition];
  const StorageWatch::PartitionEntries& entries = storage_watch_.of(place, world_.home(), partition);
  const bool holds = record.is_held_by(world_.id(place));
  const LearnerRecord* const learner = learner_with_old_copy(record, world_.id(place));
  // Each learner of a short partition is asked for an old copy. And a node may drop a copy just after its report.
  const bool is_old = learner != nullptr && learner->since == map.revision && !map.is_short(record) &&
                      !entries.empty() && begun_empty_.contains({place, partition});
  if (!holds && !is_old) return;
  for (const auto& [key, entry] : ballast_) {
    if (entry.partition != partition || !(holds || entry.is_initial) || entries.contains(key)) continue;
    return findings_.add("whole copies",
                         fmt::format("map {} counts on {} copy of partition {} on {}, which lacks {}", map.revision,
                                     holds ? "a" : "an old", partition, world_.name(place), key));
  }
}

void RoomWatch::on_growth(std::size_t place, const StoredPartitionId& name, std::span<const StorageChange> changes,
                          std::uint64_t bytes) {
  if (name.cluster == world_.home() && dropped_.erase({place, name.partition}) != 0)
    begun_empty_.emplace(place, name.partition);
  const FiniteStore& store = plan_.stores[place];
  if (store.is_overfilled())
    findings_.add("copies fit", fmt::format("the disk of {} has no space left", world_.name(place)));
  // Each holder has an entry before its put is acknowledged. So only a copy can bring the entry later.
  const auto is_copied = [this](const StorageChange& change) { return ballast_.contains(change.key); };
  if (name.cluster != world_.home() || std::ranges::none_of(changes, is_copied)) return;
  std::uint64_t level = 0;
  for (const ClusterMapPtr& map : recent_maps(place))
    level = std::max(level, allowed_level(store, *map, name.partition, world_.id(place), excluded_at_));
  // A node cannot know what a chunk will cost beyond its footprint, or which chunk will fill an opaque disk.
  const std::uint64_t used_before = (store.footprint - bytes) * store.cost_percent / 100;
  const std::uint64_t foreseen = used_before + (store.kind == FiniteStore::Kind::opaque_disk ? 0 : bytes);
  if (std::min(foreseen, store.used_bytes()) <= level) return;
  findings_.add("copies fit", fmt::format("a copy of partition {} fills {} to {} bytes, above its level of {}",
                                          name.partition, world_.name(place), store.used_bytes(), level));
}

void RoomWatch::on_drop(std::size_t place, const StoredPartitionId& name, std::string_view state) {
  if (name.cluster != world_.home() || !world_.is_running(place) || !world_.is_at_home(place)) return;
  dropped_.emplace(place, name.partition);
  if (!has_begun_to_catch_up(state)) return;
  const auto needs_copy = [&](const ClusterMapPtr& map) {
    const NodeRecord* const node = map->find(world_.id(place));
    return node != nullptr && node->state == NodeState::active &&
           map->partitions[name.partition].holders() < map->replicas();
  };
  if (!needs_copy(world_.cluster().node(place).map()) || !needs_copy(world_.newest_map())) return;
  findings_.add("old copies stay", fmt::format("{} drops its old copy of partition {}, which lacks a copy",
                                               world_.name(place), name.partition));
}

std::vector<ClusterMapPtr> RoomWatch::recent_maps(std::size_t place) {
  while (maps_.size() > 1 && world_.timeline().now() - maps_[1].first > plan_.lease())
    maps_.pop_front();
  std::vector<ClusterMapPtr> maps{world_.newest_map()};
  if (world_.is_at_home(place)) maps.push_back(world_.cluster().node(place).map());
  for (const auto& [time, map] : maps_)
    maps.push_back(map);
  return maps;
}

}  // namespace dht::testing::simulation
