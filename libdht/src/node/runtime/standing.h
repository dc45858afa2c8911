// Standing: what a node's requests must know about its membership. The node learns it from the MembershipCallbacks,
// because a program may bring a Membership of its own.
//
// Thread rule: `on_map`, `on_entered`, `on_left` and the setters on the node's strand; all others from any thread.
#pragma once

#include <atomic>

#include <dht/membership.h>

#include "map/node_roles.h"

namespace dht::node {

/// Which table an operation may use.
enum class Scope : bool {
  cluster,
  own_table,  ///< also the one that the node has kept; see detail::OwnTable
};

class Standing {
 public:
  /// The end only moves forward in this list.
  enum class End { none, stepped_aside, failed, may_start_again };

  Standing(const MembershipOrigin& origin, bool refuses_after_leave) noexcept
      : refuses_after_leave_(refuses_after_leave) {
    if (origin.has_left) place_ = refuses_after_leave ? Place::left : Place::apart;
    if (!origin.has_cluster) place_ = Place::no_cluster;
    is_misplaced_ = origin.is_misplaced;
  }

  void on_entered() noexcept {
    place_ = Place::member;
    is_misplaced_ = false;
  }
  void on_left() noexcept { place_ = Place::left; }
  void on_map(const ClusterMap& map) {
    if (!has_cluster() || place_ == Place::member || map.nodes.size() == 1) return;
    if (cluster::count_members(map) > 1) {
      place_ = Place::member;
    } else if (!refuses_after_leave_) {
      place_ = Place::apart;
    }
  }
  /// See `MembershipView::is_misplaced`.
  void set_misplaced(bool is_misplaced) noexcept { is_misplaced_ = is_misplaced; }
  /// See `MembershipView::holds_requests`.
  void set_holding(bool holds_requests) noexcept { holds_requests_ = holds_requests; }
  /// True while the table is paused, because a cluster may greet this node; see `NodeOptions::greeting_wait`.
  void set_listening(bool is_listening) noexcept { is_listening_ = is_listening; }
  void on_end(End end) noexcept {
    for (End before = end_; before < end && !end_.compare_exchange_weak(before, end);) {
    }
  }

  bool has_cluster() const noexcept { return place_ != Place::no_cluster; }
  bool has_left() const noexcept { return place_ == Place::left; }
  bool is_misplaced() const noexcept { return is_misplaced_; }
  bool is_listening() const noexcept { return is_listening_; }
  /// False if new operations are refused. Those of a listening node may wait instead.
  bool takes_clients() const noexcept {
    const Place place = place_;
    if (place == Place::no_cluster || (place == Place::left && refuses_after_leave_)) return false;
    return !is_misplaced_ || (is_listening_ && holds_requests_);
  }
  bool may_own_partitions() const noexcept {
    return place_ == Place::member && !has_failed() && !is_misplaced_ && !is_listening_;
  }
  /// True if the storage cannot be used, so that the node refuses all requests.
  bool has_failed() const noexcept { return end_ >= End::failed; }
  End end() const noexcept { return end_; }

 private:
  /// Without `refuse_after_leave`, a node that has left is `apart` if it was restarted or another node is joining it.
  enum class Place { no_cluster, member, left, apart };

  const bool refuses_after_leave_;
  std::atomic<bool> is_misplaced_ = false;
  std::atomic<bool> is_listening_ = false;
  std::atomic<bool> holds_requests_ = true;
  std::atomic<Place> place_ = Place::member;
  std::atomic<End> end_ = End::none;
};

}  // namespace dht::node
