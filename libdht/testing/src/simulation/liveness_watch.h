// LivenessWatch checks what must hold at each moment while a frozen fault lasts: probes are served in time, and
// symptoms are true.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "findings.h"
#include "frozen_fault.h"
#include "liveness_plan.h"
#include "probes.h"
#include "world.h"

namespace dht::testing::simulation {

class LivenessWatch {
 public:
  LivenessWatch(World& world, const LivenessPlan& plan, const Probes& probes, Findings& findings)
      : world_(world), plan_(plan), probes_(probes), findings_(findings) {}

  /// Call this with the map of the moment before the fault. Until then the watch expects a healthy cluster.
  void on_fault(InjectedFault fault, const ClusterMap& map);
  /// Call this just before a member crashes. The time limits begin anew.
  void on_crash(std::size_t place);
  void on_new_map(const ClusterMapPtr& map);
  /// Call this many times in each lease.
  void look();

  const Sickness& sickness() const noexcept { return fault_.sickness; }
  /// How long a key may be unserved after the last fault.
  Duration outage_limit() const;
  /// How much longer a map change may take, because the majority needs a busy disk.
  Duration map_change_delay() const;
  /// Adds a finding that names the faults.
  void fail(std::string property, const std::string& reason);

 private:
  /// True if the cluster must not react: there is no fault, or every member has it.
  bool must_keep_calm() const;
  Duration limit_of(const Probe& probe) const;
  void look_at_service(const Probe& probe);
  void look_at_request(const Probe& probe);
  void look_at_symptoms(std::size_t place);
  void look_at_diagnosis();
  void look_at_dead_loop();

  World& world_;
  const LivenessPlan& plan_;
  const Probes& probes_;
  Findings& findings_;
  InjectedFault fault_{.text = "no fault"};
  Instant last_fault_at_{};
  int outage_leases_ = 3;
  std::set<PartitionId> excused_;  ///< partitions whose only copy was on a suspect
  ClusterMapPtr map_;
  std::map<std::size_t, Instant> unready_at_;  ///< by place, when a suspect was last seen not to be ready
  /// By place and partition, since when the member's map has a living primary in place of a dead one.
  std::map<std::pair<std::size_t, PartitionId>, Instant> failed_over_at_;
  std::set<std::size_t> diagnosed_;  ///< the places that have reported `Sickness::diagnosis`
  Instant symptoms_seen_at_{};
};

}  // namespace dht::testing::simulation
