// ClusterOrigin: since when a node's cluster exists, and how the node has come into it. Of two clusters at the same
// seed addresses, the younger one stops serving (bootstrap/cluster_watch.h).
//
// Nodes tell each other ages, and not dates, because a wrong wall clock must not stop the older cluster.
//
// Pure. Thread rule: plain values.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include <dht/scheduler.h>

#include "wire/control.h"

namespace dht::cluster {

struct ClusterOrigin {
  Instant founded_by{};        ///< the cluster existed at this time
  bool is_exact = false;       ///< the cluster did not exist much earlier; false after a restart from a data directory
  bool is_from_seeds = false;  ///< the seed addresses have led this node here, and no user
};

inline wire::ClusterAge age_of(const ClusterOrigin& origin, Instant now, std::uint64_t seeds_digest) {
  return {.least_ms = static_cast<std::uint64_t>((now - origin.founded_by) / std::chrono::milliseconds(1)),
          .is_exact = origin.is_exact,
          .seeds_digest = origin.is_from_seeds ? seeds_digest : 0};
}

/// The delay of the answer makes the cluster seem younger, so clusters of about the same age both go on.
inline ClusterOrigin origin_from(const std::optional<wire::ClusterAge>& age, Instant answered_at) {
  if (!age) return {.founded_by = answered_at};
  constexpr std::uint64_t kOldestMs = std::chrono::milliseconds(std::chrono::years(100)).count();
  const std::chrono::milliseconds least(std::min(age->least_ms, kOldestMs));
  return {.founded_by = answered_at - least, .is_exact = age->is_exact};
}

}  // namespace dht::cluster
