// MemberClock: the time of this node's cluster, and of the cluster that the node is joining. Until a leader has told
// the time, it is an estimate from the wall clocks of the members.
//
// Thread rule: the membership's strand, except where a method says otherwise.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "lease/cluster_clock.h"
#include "lease/time_poll.h"
#include "membership/context/member_context.h"
#include "membership/store/restart_record.h"

namespace dht::cluster {

/// For the log of a start. A negative `downtime` means that the wall clock was set back.
std::string describe_downtime(std::chrono::milliseconds downtime);

class MemberClock {
 public:
  /// `target` refers to `LocalMember::target`.
  MemberClock(const MemberContext& member, const ClusterMapPtr& target, MembershipStore& store,
              RestartRecord& restart_record)
      : member_(member), target_(target), store_(store), restart_record_(restart_record) {}

  /// Call these for each newer map, for the first map of another cluster, and before the target changes.
  void on_map(const ClusterMap& before, const ClusterMap& map);
  void on_entered(const ClusterMap& map);
  void on_target(const ClusterMapPtr& target);

  /// The time of this node's cluster.
  std::chrono::nanoseconds at(Instant now) const noexcept { return clock_.at(now); }
  /// Both bounds of `at`, rounded outwards. May be called from any thread.
  ClusterTime cluster_time(Instant now, Instant lease_since) const noexcept;
  /// Takes the time in a leader's answer, which this node asked for at the moment `asked`. `cluster` is this node's
  /// cluster or the cluster that this node is joining.
  void note_time(ClusterId cluster, const wire::Answer& answer, Instant asked);
  /// How far the time of the cluster that this node is joining is ahead of the time of its own cluster, at most.
  std::chrono::milliseconds target_time_ahead() const noexcept;
  /// Stores the cluster's time, for the case that all members are restarted.
  void keep_time();
  /// For a restarted node: tells how long its wall clock says that it was down, because entries expire by that.
  void log_downtime() const;
  /// From now on `at` shows the time of this node's cluster, and is no estimate.
  void trust() { clock_table_ = member_.map()->table(); }
  /// Fills in this node's reading for the TimePoll of another node.
  void tell_time(wire::Sender& sender) const;
  /// Corrects the estimate of a restarted node by the reading of another member.
  void poll_time(const wire::Sender& sender);

 private:
  std::chrono::milliseconds estimate_time(std::uint64_t wall_ms);

  const MemberContext& member_;
  const ClusterMapPtr& target_;
  MembershipStore& store_;
  RestartRecord& restart_record_;
  lease::ClusterClock clock_{member_.scheduler().now(), estimate_time(member_.scheduler().wall_ms())};
  const Duration estimate_ahead_ = clock_.at({});  ///< of `Instant::since_start`, by the wall clock at the start
  ClusterId clock_table_{};                        ///< see `trust`
  lease::TimePoll time_poll_;
  std::optional<lease::ClusterClock> target_clock_;  ///< set when the leader of `target_` has told its time
};

}  // namespace dht::cluster
