// ClusterWatch: decides what a member does about other serving clusters at its seed addresses.
//
// - A cluster of the same origin (`ClusterMap::table`) is a *split brain*: both have recovered the same entries, and
//   neither knows which one is right. This node refuses requests while it sees the other cluster. It keeps its lease,
//   so that the other side sees the split brain, too.
// - If the origins differ and this node's cluster was never used (see KnownUse), the node joins the other one.
// - If both are in use and have the same seeds, the one with fewer running members refuses clients, and keeps its
//   entries. So does a lone node beside a larger cluster. The refusal is stored, and only a user ends it.
// - No table that was used joins another one unasked, because a join keeps only one of two values of a key, and brings
//   deleted keys back. The exception is a node that has left and has only marked copies, which replace nothing.
// - A node never follows or stops for a node that has left, or a former member that a user has moved into another
// cluster.
//
// Thread rule: the membership's strand; `refuses_requests`, `resumed_at` and `add_to` from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

#include <dht/membership.h>

#include "membership/bootstrap/cluster_verdict.h"
#include "membership/drivers/membership_parts.h"

namespace dht::cluster {

class ClusterWatch {
 public:
  explicit ClusterWatch(MembershipParts parts);

  /// Takes the latest answers. Returns a member of a cluster that this node should join, if there is one. A refusal
  /// begins only if the answers `are_fresh`, because the other cluster may have begun one since.
  std::optional<FoundMember> consider(const FoundPeers& peers, bool are_fresh);
  /// Call this when a join, a leave or a removal has decided where this process belongs. If the node is alone from then
  /// on, neither its restart nor an earlier move makes it join a cluster.
  void forbid_automatic_join() noexcept { may_return_ = false; }
  /// Refuses clients for the sake of the cluster with `table`, also after a restart. `address` may be unknown.
  void refuse_for(ClusterId table, const std::optional<Address>& address);
  /// Drops all findings, because this node is in another cluster now.
  void reset();

  /// True from the first sight of a split brain on. Then the answers must be renewed often.
  bool suspects_split_brain() const noexcept { return split_seen_at_.has_value(); }
  /// True if this node may join the cluster that former members have joined. It needs the answer of another node there.
  bool sees_others_move() const noexcept { return sees_others_move_; }
  bool refuses_requests() const noexcept { return refuses_requests_.load(std::memory_order_acquire); }
  /// When this node last stopped refusing requests; the smallest Instant if it never has.
  Instant resumed_at() const noexcept { return {Duration{resumed_at_ns_.load(std::memory_order_relaxed)}}; }
  /// Sets `view.other_cluster` and `view.outage`.
  void add_to(MembershipView& view) const;

 private:
  void look_for_split_brain(const FoundPeers& peers, bool holds_lease);
  void end_split_brain();
  std::optional<FoundMember> look_for_other_origin(const FoundPeers& peers, bool are_fresh);
  ClusterVerdict judge(FoundPeer peer, const FoundPeers& peers) const;
  std::string describe_other_origin(const FoundMember& other, bool is_leaver) const;
  void warn_of_other_origin(const std::string& warning, Instant seen_at);

  MembershipParts parts_;
  LocalMember& member_;
  std::optional<Instant> split_seen_at_;
  std::optional<Instant> other_seen_at_;  ///< when a cluster of another origin was first seen
  bool may_return_;                       ///< see OwnCluster
  bool sees_others_move_ = false;
  std::atomic<bool> refuses_requests_{false};
  std::atomic<std::int64_t> resumed_at_ns_{Duration::min().count()};  ///< written before `refuses_requests_`
  mutable std::mutex mutex_;                                          ///< guards the next two fields
  std::string outage_;
  std::string other_cluster_;
};

}  // namespace dht::cluster
