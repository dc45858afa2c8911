// LeaveProcedure: lets a node leave its cluster. If the node leads, it first makes another member the leader. Then the
// node asks the leader to be removed. When its partitions have moved and every member knows this, the node founds a
// cluster of one.
//
// Thread rule: the membership's strand.
#pragma once

#include <set>
#include <string>

#include <dht/membership.h>

#include "membership/drivers/membership_parts.h"

namespace dht::cluster {

class LeaveProcedure {
 public:
  explicit LeaveProcedure(MembershipParts parts);

  /// Begins to leave. Calls `done` once at the end, perhaps before this function returns.
  void start(StatusHandler done);
  /// Prepares this node for a restart. The node stays a member and keeps its data. Calls `done` when other members have
  /// taken over the partitions that they have copies of, and the node has given back its lease.
  void start_stepping_aside(StatusHandler done);
  /// From now on a leave founds no cluster of one. The node keeps following the map of its former cluster.
  void forgo_own_cluster() noexcept { founds_cluster_ = false; }
  /// See `wire::Call::checks_room`.
  void set_checks_room(bool checks) noexcept { checks_room_ = checks; }

 private:
  void begin(StatusHandler done);
  void step();
  void wait_for_successor(Status status);
  void ask_to_go();
  void on_answer(const wire::Answer& answer);
  void on_removed();
  void await_takeovers();
  void say_goodbye();
  void end(Status status);

  MembershipParts parts_;
  LocalMember& member_;
  LeaderDriver& leader_;
  bool comes_back_ = false;
  bool checks_room_ = false;
  bool founds_cluster_ = true;
  StatusHandler done_;
  std::set<PartitionId> led_;  ///< this node was their primary at an attempt to step aside
  std::string shortage_;       ///< says which partitions need this node, if it steps aside all the same
  Instant last_progress_{};
  Revision last_revision_ = 0;
};

}  // namespace dht::cluster
