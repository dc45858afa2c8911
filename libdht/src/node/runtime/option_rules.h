// Rules for a node's options that need no running node, so that dhtd can also apply them to its command line.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "map/copy_rules.h"
#include "wire/requested_settings.h"

namespace dht::node {

struct CopyOptions {
  std::optional<std::uint32_t> replicas{};
  std::optional<std::uint32_t> min_copies{};
  bool skips_syncs = false;  ///< the storage is durable, but acknowledges a write before its sync
};

struct CopyConflict {
  std::string flag;  ///< of the option that does not fit the minimum
  std::string message;
};

inline std::optional<CopyConflict> find_copy_conflict(const CopyOptions& options) {
  const std::uint32_t minimum = options.min_copies.value_or(1);
  const std::uint32_t replicas = options.replicas.value_or(cluster::default_replicas(minimum));
  if (const auto reason = cluster::why_impossible(replicas, minimum)) return CopyConflict{"--replicas", *reason};
  if (minimum == 1) return std::nullopt;
  if (options.skips_syncs)
    return CopyConflict{"--sync", std::string(wire::kMinimumNeedsSyncs) + ". Remove one of these options"};
  return std::nullopt;
}

/// Nullopt if a node can index these prefixes.
inline std::optional<std::string> why_not_indexable(std::span<const std::string> prefixes) {
  constexpr std::size_t kMostPrefixes = 16;  // each write is compared with all
  if (prefixes.size() <= kMostPrefixes && !std::ranges::contains(prefixes, "")) return std::nullopt;
  return "at most " + std::to_string(kMostPrefixes) +
         " prefixes can be indexed (--index-prefix), and none may be empty";
}

}  // namespace dht::node
