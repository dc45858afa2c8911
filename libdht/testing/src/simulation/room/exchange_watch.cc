#include "exchange_watch.h"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "deferred_copies.h"

namespace dht::testing::simulation {
namespace {

std::size_t count_zones(const ClusterMap& map, PartitionId partition) {
  std::set<std::string_view> zones;
  for (const NodeRecord& node : map.nodes) {
    if (map.partitions[partition].is_held_by(node.id)) zones.insert(node.zone_name());
  }
  return zones.size();
}

}  // namespace

ExchangeWatch::ExchangeWatch(ClusterMapPtr map, const RoomPlan& plan, const RoomClients::Ballast& ballast,
                             Findings& findings)
    : first_(std::move(map)), last_(first_), findings_(findings), bytes_(first_->partitions.size()) {
  for (const auto& [key, entry] : ballast) {
    bytes_[entry.partition] += plan.value_bytes;
    all_bytes_ += plan.value_bytes * first_->replicas();
  }
}

void ExchangeWatch::on_new_map(const ClusterMapPtr& map) {
  if (map->revision <= last_->revision) return;
  for (const std::size_t changed : map->partitions.differing_indices(last_->partitions)) {
    const auto p = static_cast<PartitionId>(changed);
    for (const NodeRecord& node : map->nodes) {
      const bool holds = map->partitions[p].is_held_by(node.id);
      if (has_failed_to_copy(node.id, last_->partitions[p], map->partitions[p])) failed_bytes_[node.id] = bytes_[p];
      if (holds == last_->partitions[p].is_held_by(node.id)) continue;
      if (holds) moved_bytes_ += bytes_[p];
      if (!holds) given_.emplace(p, node.id);
      // A member that could not take a heavy copy lacks one, and may get a light one back.
      if (holds && given_.contains({p, node.id}) && bytes_[p] >= std::exchange(failed_bytes_[node.id], 0))
        findings_.add("exchanges end",
                      fmt::format("partition {} returns to {} in map {}", p, node.name, map->revision));
    }
  }
  last_ = map;
}

void ExchangeWatch::judge() const {
  if (moved_bytes_ > all_bytes_ / 2)
    findings_.add("exchanges end", fmt::format("{} of {} bytes have moved", moved_bytes_, all_bytes_));
  // Beside durable members, those in memory count as one zone.
  const auto durable = std::ranges::count(last_->nodes, true, &NodeRecord::is_durable);
  if (durable != 0 && durable != std::ssize(last_->nodes)) return;
  for (PartitionId p = 0; p < bytes_.size(); ++p) {
    if (count_zones(*last_, p) < count_zones(*first_, p))
      return findings_.add("zones stay", fmt::format("partition {} ends in {} zones", p, count_zones(*last_, p)));
  }
}

bool ExchangeWatch::are_near_shares(const std::vector<std::pair<NodeId, std::uint32_t>>& weights) const {
  constexpr std::uint64_t kHarmlessBytes = 7U << 19U;
  std::uint64_t all_weights = 0;
  for (const auto& [node, weight] : weights)
    all_weights += weight;
  return std::ranges::all_of(weights, [&](const auto& member) {
    std::uint64_t copies = 0;
    std::uint64_t held = 0;
    for (PartitionId p = 0; p < bytes_.size(); ++p) {
      if (!last_->partitions[p].is_held_by(member.first)) continue;
      ++copies;
      held += bytes_[p];
    }
    const std::uint64_t share =
        std::min(all_bytes_ * member.second / all_weights, all_bytes_ * copies / (bytes_.size() * last_->replicas()));
    return held <= share + std::max(share / 8, kHarmlessBytes);
  });
}

}  // namespace dht::testing::simulation
