// GivenGrants: the backups that may answer reads of one partition, as their primary knows them. The copy keeps them,
// because a grant outlasts the streams and the term in which it was given.
//
// A recall lasts until the backup has returned its grant, or the grant has expired. Meanwhile that backup may lack new
// changes, so the primary commits nothing, does not open, and does not report that it has stopped.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "replica/replica_actions.h"

namespace dht::replica {

class GivenGrants {
 public:
  struct Grant {
    NodeId backup{};
    std::uint64_t ask_number = 0;
    Instant until{};
    bool is_recalled = false;
    bool is_recall_sent = false;
  };

  bool is_recalling() const noexcept { return is_recalling_; }
  /// No recall may be open.
  void give(NodeId backup, std::uint64_t ask_number, Instant until) {
    const auto known = std::ranges::find(grants_, backup, &Grant::backup);
    Grant& grant = known != grants_.end() ? *known : grants_.emplace_back(Grant{.backup = backup, .until = until});
    grant.ask_number = ask_number;
    grant.until = std::max(grant.until, until);
  }
  void recall_if(const auto& is_concerned, ReplicaActions& effects) {
    for (Grant& grant : grants_) {
      if (!grant.is_recalled && is_concerned(grant.backup)) grant.is_recalled = is_recalling_ = effects.recalls = true;
    }
  }
  void recall_all(ReplicaActions& effects) {
    recall_if([](NodeId) { return true; }, effects);
  }
  /// Calls `send` once for each recalled grant. Returns when the first of these expires.
  std::optional<Instant> send_recalls(const auto& send) {
    std::optional<Instant> first;
    for (Grant& grant : grants_) {
      if (!grant.is_recalled) continue;
      if (!std::exchange(grant.is_recall_sent, true)) send(grant);
      first = std::min(first.value_or(grant.until), grant.until);
    }
    return first;
  }
  /// Returns true if this has ended the last recall.
  bool end_if(const auto& has_ended) {
    std::erase_if(grants_, has_ended);
    return std::exchange(is_recalling_, std::ranges::any_of(grants_, &Grant::is_recalled)) && !is_recalling_;
  }

 private:
  std::vector<Grant> grants_;
  bool is_recalling_ = false;
};

}  // namespace dht::replica
