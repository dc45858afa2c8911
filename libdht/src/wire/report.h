// The reports in heartbeats and their answers, and the statistics that the leader sends on request. Control messages
// (wire/control.h) carry them.
//
// Thread rule: plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include <dht/membership.h>
#include <dht/types.h>

namespace dht::wire {

enum class MemberCondition : std::uint8_t {
  normal,  ///< alive and not full, or already down in the map
  silent,  ///< does not answer, but is not down in the map yet
  full,    ///< has no room for clients' puts
};

struct ConditionChange {
  NodeId node{};
  MemberCondition condition = MemberCondition::normal;

  bool operator==(const ConditionChange&) const = default;
};

/// The changes of the leader's list between two versions (leader/health/condition_list.h).
struct ConditionUpdate {
  std::uint64_t base = 0;  ///< zero if `changes` is the whole list
  std::uint64_t version = 0;
  std::vector<ConditionChange> changes{};

  bool operator==(const ConditionUpdate&) const = default;
};

/// The last backups of a partition that has only its primary in `epoch` (leader/integrity/eligible_copies.h).
struct EligibleCopies {
  PartitionId partition = 0;
  Epoch epoch = 0;
  std::uint64_t members_digest = 0;  ///< of the last map in which the partition had backups
  std::vector<NodeId> nodes{};

  bool operator==(const EligibleCopies&) const = default;
};

/// Pairs of a node and a number, such as the node's count of claims.
using NodeNumbers = std::vector<std::pair<NodeId, std::uint64_t>>;

/// Merges what two nodes know. A table is unused only if both know that.
constexpr TableUse merged(TableUse one, TableUse other) noexcept {
  if (one == TableUse::used || other == TableUse::used) return TableUse::used;
  return one == other ? one : TableUse::unknown;
}

/// Durations of symptoms and syncs travel in 32 bits, so that no sum or multiple of them overflows.
constexpr std::uint64_t capped_ms(std::uint64_t duration_ms) noexcept {
  return std::min<std::uint64_t>(duration_ms, std::numeric_limits<std::uint32_t>::max());
}

}  // namespace dht::wire
