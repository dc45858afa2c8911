// ConditionList: the leader's list of the members that are silent or full. Each change gives the list a new version.
// A heartbeat names the version that its sender has, and the answer has only the later changes.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include <dht/cluster_map.h>

#include "wire/report.h"

namespace dht::cluster {

class ConditionList {
 public:
  /// `seed` must be random, so that the lists of two leaders have no version in common.
  explicit ConditionList(std::uint64_t seed) noexcept : first_((seed >> 8) + 1), version_(first_) {}

  void set(NodeId node, wire::MemberCondition condition);
  /// Forgets the nodes that `map` does not list.
  void keep_only(const ClusterMap& map);
  /// Returns nullopt if `version` is the present one, and the whole list if `version` is unknown.
  std::optional<wire::ConditionUpdate> changes_since(std::uint64_t version) const;

 private:
  std::uint64_t first_;  ///< all changes after this version are in `changes_`
  std::uint64_t version_;
  std::map<std::uint64_t, wire::ConditionChange> changes_;  ///< by version; only the last change of each node
  std::map<NodeId, std::uint64_t> changed_at_;
};

/// A member's copy of the leader's ConditionList.
class KnownConditions {
 public:
  std::uint64_t version() const noexcept { return version_; }
  /// The members that are silent or full.
  const std::map<NodeId, wire::MemberCondition>& members() const noexcept { return members_; }

  /// An update with the whole list is always applied. Any other update is ignored if it is outdated or would leave a
  /// gap, because answers may come late.
  void apply(const wire::ConditionUpdate& update);

 private:
  std::uint64_t version_ = 0;
  std::map<NodeId, wire::MemberCondition> members_;
};

}  // namespace dht::cluster
