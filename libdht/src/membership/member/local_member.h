// LocalMember: takes each new map of this node, and owns the parts that must follow it. A class that only reads the map
// needs no more than the MemberContext.
//
// Thread rule: one strand, except `view`, which may be called from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "membership/context/address_book.h"
#include "membership/context/former_members.h"
#include "membership/context/member_clock.h"
#include "membership/context/member_context.h"
#include "membership/data_plane/data_plane.h"
#include "membership/data_plane/loop_watchdog.h"
#include "membership/member/control_client.h"
#include "membership/member/member_identity.h"
#include "membership/member/remembered_members.h"

namespace dht::cluster {

class LocalMember : public MemberContext {
 public:
  LocalMember(MemberOptions given, Scheduler& scheduler, Transport& transport);

  Transport& transport() noexcept { return transport_; }
  ControlClient& calls() noexcept { return calls_; }
  AddressBook& addresses() noexcept { return addresses_; }
  MembershipStore& store() noexcept { return store_; }
  RememberedMembers& remembered() noexcept { return remembered_; }
  MemberIdentity& identity() noexcept { return identity_; }
  const MemberIdentity& identity() const noexcept { return identity_; }
  MemberClock& clock() noexcept { return clock_; }
  const MemberClock& clock() const noexcept { return clock_; }
  const MapHistory& history() const noexcept { return history_; }
  const FormerMembers& former_members() const noexcept { return former_members_; }
  DataPlane& data() noexcept { return data_; }
  LoopWatchdog& loops() noexcept { return loops_; }
  /// True while other members should take this node's work, because one of its event loops stands still.
  bool is_stalled() const { return loops_.is_stalled() && map()->nodes.size() > 1; }

  /// Takes a newer map of the same cluster and passes it to the client. If the map lacks this node, and the node did
  /// not ask to leave, the cluster has removed the node: then only calls `on_forgotten`. Does nothing if the map is
  /// not newer, or is of another cluster.
  void adopt(const ClusterMapPtr& map);
  /// Sets the functions that `adopt` calls: the first after a new map, the second if the cluster has removed this node.
  void set_map_handlers(Function<void()> on_adopted, Function<void()> on_forgotten);
  /// While `expected` is true, `adopt` takes a map that lacks this node like any other map.
  void expect_removal(bool expected) noexcept { expects_removal_ = expected; }
  /// Moves this node into the cluster of `map`. The caller must tell the client.
  void become(const ClusterMapPtr& map);

  /// Ends when `membership` is on disk, and in the member file.
  Task<> keep(StoredMembership membership);
  /// Lets the member file follow the stored map, unless the node has no cluster or has left.
  void remember_members();

  /// Passes the leader's orders to the client.
  void hand_over(std::vector<wire::HandOverOrder> orders);

  /// Call it before `map` may be sent to another member, because a node of an older protocol version must not follow
  /// it. A node that is alone excludes nobody, because it may have to join a cluster of an older version.
  void exclude_older_peers(const ClusterMap& map) {
    if (map.nodes.size() > 1 && map.least_protocol > least_protocol_) set_least_protocol(map.least_protocol);
  }

  /// The newest known map of the cluster that this node is joining, or null.
  const ClusterMapPtr& target() const noexcept { return target_; }
  void set_target(ClusterMapPtr map);

  /// If a received call has its map as differences, sets `call.map`. If that is not possible, returns a refusal with
  /// the digest of this node's map.
  std::optional<wire::Answer> expand_map(wire::Call& call);
  /// Replaces the answer's map by differences from the caller's map, if this node has these differences.
  void shorten_map(wire::Answer& answer, std::uint64_t callers_digest);

  MembershipView view() const;
  /// Passes the view to the client, too. See `DataPlane::apply` for `is_awaited`.
  void set_view(MembershipView view, bool is_awaited = false);
  /// Makes the node refuse its clients, because it belongs into another cluster. An empty `reason` ends that.
  /// See `MembershipView::holds_requests`.
  void set_misplaced(std::string reason, bool holds_requests = false);
  bool is_misplaced() const noexcept { return !misplaced_.empty(); }

  /// Notes that the leader of `cluster` has just answered. This node is in that cluster, or is joining it.
  void note_leader_heard(ClusterId cluster) { heard_[cluster] = scheduler().now(); }
  /// The time when the leader of `cluster` last answered; the smallest Instant if it never has.
  Instant leader_heard(ClusterId cluster) const;

  /// Ends every call and drops every delayed task.
  void stop();

 private:
  MapHistory& history_for(const Peer& peer) {
    return target_ && peer.cluster == target_->cluster ? *target_history_ : history_;
  }
  void set_least_protocol(std::uint16_t version) { transport_.set_least_protocol(least_protocol_ = version); }

  Transport& transport_;
  ClusterMapPtr target_;
  MapHistory history_{map()};                 ///< ends with `map()`
  std::optional<MapHistory> target_history_;  ///< ends with `target_`
  AddressBook addresses_{*this};
  MembershipStore store_{options().storage, scheduler()};
  RememberedMembers remembered_{*this};
  MemberIdentity identity_{*this};
  MemberClock clock_{*this, target_, store_, identity_.restart_record};
  ControlClient calls_{scheduler(), transport_, identity_.filter, addresses_,
                       [this](const Peer& peer) -> MapHistory& { return history_for(peer); }};
  DataPlane data_{scheduler(), options().data_strand};
  LoopWatchdog loops_{options().watched_loops, options().loop_delays, options().log};
  Function<void()> on_adopted_;
  Function<void()> on_forgotten_;
  bool expects_removal_ = false;
  std::uint16_t least_protocol_ = kBaseProtocol;
  FormerMembers former_members_;
  std::map<ClusterId, Instant> heard_;
  std::string misplaced_;
  bool holds_requests_ = false;

  mutable std::mutex mutex_;
  MembershipView view_;
};

}  // namespace dht::cluster
