// SymptomMonitor: watches this node's disk and links for the leader, and shows the symptoms of the whole cluster. It
// logs the onset and the end of each symptom once.
//
// Thread rule: the membership's strand; `add_to(MembershipView&)` from any thread.
#pragma once

#include <mutex>
#include <set>
#include <vector>

#include <dht/function.h>
#include <dht/membership.h>
#include <dht/scheduler.h>
#include <dht/symptom.h>

#include "lease/disk_monitor.h"
#include "membership/member/local_member.h"
#include "membership/probes/link_probes.h"
#include "wire/heartbeat_call.h"

namespace dht::cluster {

class SymptomMonitor {
 public:
  /// `report_soon` is called when the leader should get a new report.
  SymptomMonitor(LocalMember& member, Function<void()> report_soon);

  /// Call this at least every lease::tick_interval.
  void on_tick();
  /// Takes the leader's answer to a heartbeat.
  void on_answer(const wire::HeartbeatAnswer& answer);

  /// For a restarted node. While it is marked down, it checks its links as soon as a leader answers. If a link is
  /// broken, the leader then keeps this node out, and no member that serves.
  void check_links_first() noexcept { is_returning_ = true; }
  bool is_returning() const noexcept { return is_returning_; }
  /// False while a returning node does not know the state of its links.
  bool may_ask_for_lease();

  void add_to(NodeReport& report) const;
  void add_to(MembershipView& view) const;

  /// True if the leader's last answer has named this node as excluded.
  bool is_excluded() const { return is_excluded(member_.id()); }
  bool is_excluded(NodeId node) const { return excluded_.contains(node); }
  /// How much later than healthy voters this node stands for election. A leader at one end of a broken link cannot use
  /// the other end, even for a last copy. The excluded end goes last, because the healthy end has partitions.
  Duration election_delay() const {
    return is_excluded() ? member_.lease() : is_accused_ ? member_.lease() / 2 : Duration{0};
  }
  /// How much longer than usual this node's own disk may make it wait.
  Duration own_allowance() const { return lease::disk_allowance(disk_.recent(), member_.lease()); }
  /// How much longer than usual other members' disks may make this node wait. Without a leader, which knows these
  /// disks, the node judges by its own.
  Duration allowance() const { return has_heard_leader_within(member_.lease()) ? allowance_ : own_allowance(); }

 private:
  bool has_heard_leader_within(Duration time) const { return member_.scheduler().now() - answered_at_ < time; }
  void add_disk_symptom(std::vector<Symptom>& symptoms) const;
  void ask_for_unresponsive_peers();
  void publish();

  LocalMember& member_;
  Function<void()> report_soon_;
  lease::DiskMonitor disk_;
  LinkProbes probes_;
  Instant last_tick_;
  Instant answered_at_{Duration::min() / 2};
  std::vector<Symptom> told_;         ///< in the leader's last answer
  std::set<NodeId> excluded_;         ///< by `told_`
  bool is_accused_ = false;           ///< `told_` names a link of this node
  std::vector<NodeId> unresponsive_;  ///< the node's last answer
  bool is_asking_ = false;
  bool is_returning_ = false;
  bool has_begun_check_ = false;  ///< `probes_` has the links of a returning node

  mutable std::mutex mutex_;  ///< the strand writes the next two fields under it
  std::vector<Symptom> shown_;
  Duration allowance_{0};
};

}  // namespace dht::cluster
