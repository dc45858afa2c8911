// The rules for the number of copies and their minimum.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <dht/cluster_map.h>

namespace dht::cluster {

/// The higher value of an automatic minimum, and the copies that it needs so that one member can restart.
inline constexpr std::uint32_t kAutomaticMinimum = 2;
inline constexpr std::uint32_t kCopiesForMinimum = kAutomaticMinimum + 1;

/// Nullopt if a cluster can have these numbers.
inline std::optional<std::string> why_impossible(std::uint32_t replicas, std::uint32_t minimum) {
  if (replicas == 0 || replicas > kMostReplicas) {
    return std::to_string(replicas) + " copies are not possible; the number must be from 1 to " +
           std::to_string(kMostReplicas);
  }
  if (minimum == 1 || (minimum != 0 && minimum < replicas)) return std::nullopt;
  return "a minimum of " + std::to_string(minimum) + " is not possible with --replicas " + std::to_string(replicas) +
         "; it must be 1, or less than the number of copies, so that one member can restart";
}

/// The number of copies of a new cluster whose options name none.
constexpr std::uint32_t default_replicas(std::uint32_t minimum, WhenFull when_full = WhenFull::refuse) noexcept {
  const std::uint32_t least = when_full == WhenFull::evict ? kDefaultCacheReplicas : kDefaultReplicas;
  return std::clamp(minimum + 1, least, kMostReplicas);
}

inline std::size_t count_short_partitions(const ClusterMap& map) {
  if (map.copies.minimum == 1) return 0;
  const auto is_short = [&map](const PartitionRecord& record) { return map.is_short(record); };
  return static_cast<std::size_t>(std::ranges::count_if(map.partitions, is_short));
}

/// The bit for `count` in `CopySettings::former_replicas` and `former_minimums`.
constexpr std::uint32_t bit_of_count(std::uint32_t count) noexcept {
  return count <= kMostReplicas ? std::uint32_t{1} << count : 0;
}

/// True if the minimum is, or once was, above 1.
inline bool has_had_minimum(const ClusterMap& map) noexcept {
  return map.copies.minimum > 1 || map.copies.former_minimums >= bit_of_count(2);
}

/// The minimum that somebody has chosen, or else 1. Only it refuses a leave for lack of members, or an unsynced node.
inline std::uint32_t fixed_minimum(const ClusterMap& map) noexcept {
  return map.copies.is_automatic ? 1 : map.copies.wanted_minimum;
}

/// Does nothing if the minimum is fixed.
inline void set_automatic_minimum(CopySettings& copies, std::uint32_t minimum) noexcept {
  if (!copies.is_automatic || copies.minimum == minimum) return;
  copies.former_minimums |= bit_of_count(copies.minimum);
  copies.minimum = minimum;
  copies.wanted_minimum = minimum;
}

/// Gives the first map of a cluster its minimum. The map must have its `least_protocol`.
inline void set_first_minimum(ClusterMap& map, std::optional<std::uint32_t> requested) noexcept {
  map.copies.is_automatic = !requested && map.least_protocol >= kAutomaticMinimumProtocol;
  const std::uint32_t minimum = requested.value_or(1);
  if (minimum == 1) return;
  map.copies = {.minimum = minimum, .wanted_minimum = minimum};
  map.least_protocol = std::max(map.least_protocol, kCopiesProtocol);
}

/// True if `node` keeps its copy when `map` removes it from the partition. Below the minimum the copy may be the last
/// one that survives. A durable copy also saves a full transfer if it is not replaced.
inline bool must_keep_copy(const ClusterMap& map, PartitionId partition, NodeId node) {
  const PartitionRecord& record = map.partitions[partition];
  return map.is_short(record) || (map.is_durable(node) && record.holders() < map.replicas());
}

/// Counts the holders of a partition for which `counts(node)` is true.
std::size_t count_holders(const PartitionRecord& record, const auto& counts) {
  return static_cast<std::size_t>(std::ranges::count_if(record.backups, counts)) + (counts(record.primary) ? 1 : 0);
}

}  // namespace dht::cluster
