// Standing: what a node's requests must know about its membership. The node learns it from the MembershipCallbacks,
// because a program may bring a Membership of its own.
//
// Thread rule: `on_map`, `on_entered` and `on_left` on the node's strand; all others from any thread.
#pragma once

#include <atomic>

#include <dht/membership.h>

#include "map/node_roles.h"

namespace dht::node {

class Standing {
 public:
  /// The end only moves forward in this list.
  enum class End { none, stepped_aside, failed, may_start_again };

  Standing(const MembershipOrigin& origin, bool refuses_after_leave) noexcept {
    if (origin.has_left) place_ = refuses_after_leave ? Place::left : Place::apart;
    if (!origin.has_cluster) place_ = Place::no_cluster;
  }

  void on_entered() noexcept { place_ = Place::member; }
  void on_left() noexcept { place_ = Place::left; }
  void on_map(const ClusterMap& map) {
    if (has_cluster() && place_ != Place::member && map.nodes.size() > 1)
      place_ = cluster::count_members(map) > 1 ? Place::member : Place::apart;
  }
  void on_end(End end) noexcept {
    for (End before = end_; before < end && !end_.compare_exchange_weak(before, end);) {
    }
  }

  bool has_cluster() const noexcept { return place_ != Place::no_cluster; }
  bool has_left() const noexcept { return place_ == Place::left; }
  bool may_own_partitions() const noexcept { return place_ == Place::member && !has_failed(); }
  /// True if the storage cannot be used, so that the node refuses all requests.
  bool has_failed() const noexcept { return end_ >= End::failed; }
  End end() const noexcept { return end_; }

 private:
  /// A node is `apart` if it has left, but serves again, because it was restarted or another node is joining it.
  enum class Place { no_cluster, member, left, apart };

  std::atomic<Place> place_ = Place::member;
  std::atomic<End> end_ = End::none;
};

}  // namespace dht::node
