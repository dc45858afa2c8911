// Lifecycle: the state of a member. Requests and events go in, and the actions that its owner must execute come out.
// lifecycle.cc has the two tables, and doc/internals/membership.md a picture.
//
// A node always has one *standing* in its cluster. On top of it, one request may run. The two are separate because the
// cluster can change the standing at any time: it may remove a node that is just joining another cluster.
//
// Pure. Thread rule: one strand.
#pragma once

#include <optional>
#include <vector>

#include "membership/store/membership_store.h"

namespace dht::cluster {

enum class MemberState {
  // The standings.
  bootstrapping,  ///< looks for a cluster at its seed addresses
  checking,       ///< finds out whether it may use its data directory
  rejoining,      ///< returns as a new member, with old copies
  member,         ///< also of a cluster of one, as after a leave
  removed,        ///< is no longer in its cluster's map, and founds a cluster of one
  following,      ///< moves into the cluster that another member has recovered
  renewing,       ///< stores a new node id, with which the next process rejoins
  ended,
  // The process is about to end. This state lasts, beside all others.
  stopping,
  // The running requests.
  joining,
  leaving,
  draining,  ///< steps aside
  recovering,
};

/// A `change` only asks the leader: to forget members, to raise the protocol, or to set the copies. Tables rely
/// on this order.
enum class MemberRequest { join, leave, step_aside, recover, change };

enum class MemberEvent {
  started,
  directory_current,
  directory_outdated,  ///< it lacks claims, or partitions that a recovered cluster expects there
  superseded,          ///< another process acts as this member
  removed,             ///< a map lacks this node, which has not asked to leave
  recovery_seen,       ///< a map has a new cluster id
  recovery_fits,       ///< this node has the partitions that this map expects
  entered,             ///< a node that was rejoining, removed or following has its cluster
  stop_announced,      ///< by `leave_for_good`
  request_succeeded,
  request_failed,
  ended,
};

enum class MemberAction {
  begin_new_node,
  start_check,
  stop_check,
  start_heartbeats,
  stop_serving,
  stop_search,
  adopt_map,
  rejoin,
  stand_alone,
  examine_recovery,
  follow_recovery,
  renew_id,
  update_admission,  ///< tells the leader `admits_joins`
  answer_request,
  retry_waiting,  ///< passes the waiting requests to `request` again
};

class Lifecycle {
 public:
  using Actions = std::vector<MemberAction>;

  /// What the tables do not know about a request.
  struct Circumstances {
    bool sees_split_brain = false;
    bool names_other_peers = false;  ///< its peers or its goal differ from those of the running join
    bool has_other_leader = false;   ///< this node holds a lease from another node
    bool has_drained = false;        ///< this node is still in the map, but has given its lease back
    bool is_unreadable = false;      ///< see ReplacementStatus
  };
  struct Decision {
    enum class Kind {
      run,
      share,  ///< the request gets the result of the running one
      wait,
      answer,
    };
    Kind kind = Kind::run;
    Status answer{};
    Actions actions{};  ///< to execute before the request runs
  };

  Lifecycle(const std::optional<StoredMembership>& past, bool has_seeds);

  /// A request that runs, other than a change, must end with `request_succeeded` or `request_failed`.
  [[nodiscard]] Decision request(MemberRequest request, Circumstances circumstances);
  /// Returns no action for an event that means nothing in the present state.
  [[nodiscard]] Actions step(MemberEvent event);
  /// Call this whenever the node enters a cluster, which may happen in the middle of a join or a recovery.
  void end_bootstrap() noexcept {
    if (standing_ == MemberState::bootstrapping) standing_ = MemberState::member;
  }
  /// Set while a joining node is registered in the other cluster, or asks for that. It ends with the join.
  void set_registering(bool is_registering) noexcept { is_registering_ = is_registering; }

  bool is_in(MemberState state) const noexcept {
    return state == standing_ || state == running_ || (state == MemberState::stopping && is_stopping_);
  }
  bool is_only_in(MemberState standing) const noexcept { return standing == standing_ && !is_stopping_ && !running_; }
  bool runs_request() const noexcept { return running_.has_value(); }
  /// False if the entries of a node that joins this one could be lost with it.
  bool admits_joins() const noexcept;
  /// False while this node does not know whether its votes count.
  bool answers_calls() const noexcept;

 private:
  Actions begin_request(MemberRequest request);
  Actions end_request(bool has_succeeded);
  bool is_departing() const noexcept { return is_in(MemberState::leaving) || is_in(MemberState::draining); }

  MemberState standing_;
  bool is_stopping_ = false;
  std::optional<MemberState> running_;
  bool is_registering_ = false;
};

}  // namespace dht::cluster
