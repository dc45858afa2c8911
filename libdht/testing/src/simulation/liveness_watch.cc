#include "liveness_watch.h"

#include <algorithm>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

constexpr int kOutageLeases = 3;
constexpr int kOutageLeasesOfDeadLoop = 4;
constexpr int kOutageLeasesOfLeader = 5;
/// With all disks slow a write may wait for a running sync and for its own, at the primary and then at a backup.
constexpr int kSyncsPerWrite = 4;
/// A fault shows only when a probe meets it, and each probe rests for up to two leases.
constexpr int kDiagnosisLeases = 4;

}  // namespace

void LivenessWatch::on_fault(InjectedFault fault, const ClusterMap& map) {
  fault_ = std::move(fault);
  last_fault_at_ = world_.timeline().now();
  fault_.text += " since " + in_seconds(last_fault_at_);
  outage_leases_ = sickness().suspects.contains(map.leader) ? kOutageLeasesOfLeader
                   : plan_.fault == FrozenFault::dead_loop  ? kOutageLeasesOfDeadLoop
                                                            : kOutageLeases;
  if (plan_.setting.node.replicas == 1U) findings_.record(Cause::single_copy);
  for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
    if (usable_copies(map, map.partitions[partition], sickness()) != 0) continue;
    findings_.excuse(Excuse::unserved_partition);
    excused_.insert(partition);
  }
}

void LivenessWatch::on_crash(std::size_t place) {
  const bool leads = world_.leader() == place;
  const bool is_outage_over = world_.timeline().now() - last_fault_at_ > outage_limit();
  if (leads || is_outage_over) outage_leases_ = leads ? kOutageLeasesOfLeader : kOutageLeases;
  last_fault_at_ = world_.timeline().now();
  fault_.sickness.dead.insert(world_.id(place));
  fault_.sickness.diagnosis.reset();
  fault_.text +=
      fmt::format(", {}{} crashed at {}", world_.name(place), leads ? " (the leader)" : "", in_seconds(last_fault_at_));
  failed_over_at_.clear();
}

void LivenessWatch::on_new_map(const ClusterMapPtr& map) {
  const ClusterMapPtr before = std::exchange(map_, map);
  if (!before || !must_keep_calm()) return;
  if (const auto reason = demotion(*before, *map)) fail("no false alarm", *reason);
}

void LivenessWatch::look() {
  const Instant now = world_.timeline().now();
  // `Node::status` is slow.
  const bool reads_symptoms = now - symptoms_seen_at_ >= plan_.lease() / 4;
  if (reads_symptoms) symptoms_seen_at_ = now;
  for (const std::size_t place : world_.running()) {
    if (world_.cluster().is_paused(place)) continue;
    const bool is_ready = world_.cluster().node(place).is_ready();
    if (!is_ready && sickness().suspects.contains(world_.id(place))) unready_at_[place] = now;
    if (!is_ready && must_keep_calm()) fail("no false alarm", world_.name(place) + " is not ready");
    if (reads_symptoms) look_at_symptoms(place);
  }
  for (const Probe& probe : probes_.all()) {
    if (!probe.waits_since || (!probe.is_publisher && excused_.contains(probe.partition))) continue;
    if (sickness().dead.contains(world_.id(probe.place))) continue;
    look_at_request(probe);
    look_at_service(probe);
  }
  look_at_diagnosis();
  if (plan_.fault == FrozenFault::dead_loop) look_at_dead_loop();
}

/// The frames of peers still reach such a member, so the probes alone would not notice that it stays.
void LivenessWatch::look_at_dead_loop() {
  if (sickness().dead.empty() || world_.timeline().now() - last_fault_at_ <= outage_limit()) return;
  const NodeRecord* const member = map_->find(*sickness().dead.begin());
  if (member != nullptr && member->state != NodeState::down)
    fail("served in time", member->name + " is not failed over");
}

void LivenessWatch::fail(std::string property, const std::string& reason) {
  findings_.add({Ending::stall, std::move(property),
                 fmt::format("[{}: {}; lease {} s] at {} {}", to_string(plan_.fault), fault_.text,
                             in_seconds(Instant{plan_.lease()}), in_seconds(world_.timeline().now()), reason),
                 to_string(*world_.newest_map())});
}

Duration LivenessWatch::map_change_delay() const {
  const bool needs_busy_disk = plan_.fault == FrozenFault::busy_disk && !sickness().dead.empty();
  return needs_busy_disk ? fault_.sync_delay * kSyncsPerWrite : Duration{0};
}

Duration LivenessWatch::outage_limit() const {
  // An election, the removal of backups, the member's state and the failover, and as long again for the write itself.
  constexpr int kStepsOfFailover = 5;
  return plan_.allowance(outage_leases_) + map_change_delay() * kStepsOfFailover;
}

bool LivenessWatch::must_keep_calm() const {
  return sickness().suspects.empty() && sickness().dead.empty() && sickness().slow_disks.size() != 1;
}

Duration LivenessWatch::limit_of(const Probe& probe) const {
  if (!must_keep_calm()) return outage_limit();
  return plan_.allowance(1) + (probe.is_writer ? fault_.sync_delay * kSyncsPerWrite * 11 / 10 : Duration{0});
}

void LivenessWatch::look_at_service(const Probe& probe) {
  const Instant since = std::max({*probe.waits_since, last_fault_at_, unready_at_[probe.place]});
  if (world_.timeline().now() - since <= limit_of(probe)) return;
  const bool is_healthy = sickness().is_healthy(world_.id(probe.place));
  fail(is_healthy ? "served in time" : "ready means serving",
       fmt::format("no success since {} (limit {} s) for {}; the member is {}ready", in_seconds(since),
                   in_seconds(Instant{limit_of(probe)}), describe(probe),
                   world_.cluster().node(probe.place).is_ready() ? "" : "not "));
}

void LivenessWatch::look_at_request(const Probe& probe) {
  if (!probe.asked_primary || !sickness().dead.contains(*probe.asked_primary)) return;
  if (!sickness().is_healthy(world_.id(probe.place))) return;
  const ClusterMapPtr map = world_.cluster().node(probe.place).map();
  if (sickness().dead.contains(map->partitions[probe.partition].primary)) return;
  const Instant now = world_.timeline().now();
  const Instant since = failed_over_at_.try_emplace({probe.place, probe.partition}, now).first->second;
  // The request may have gone on to the new primary, which may wait for a busy disk: to take over, and for the write.
  // A write on a connection that has never answered may wait for a lease and a quarter.
  if (now - since <= plan_.allowance(1) * 3 / 2 + fault_.sync_delay * 2 * kSyncsPerWrite) return;
  fail("released requests",
       fmt::format("the member has known a new primary since {} for {}", in_seconds(since), describe(probe)));
}

void LivenessWatch::look_at_symptoms(std::size_t place) {
  const NodeStatus status = world_.cluster().node(place).status();
  for (const Symptom& symptom : status.symptoms) {
    if (symptom.kind == sickness().diagnosis) diagnosed_.insert(place);
    if (is_true(symptom, sickness())) continue;
    fail("true symptoms", fmt::format("{} reports \"{}\"", status.name, dht::describe(symptom, *status.map)));
  }
}

void LivenessWatch::look_at_diagnosis() {
  const Duration limit = outage_limit() + plan_.lease() * kDiagnosisLeases;
  if (!sickness().diagnosis || world_.timeline().now() - last_fault_at_ <= limit) return;
  for (const std::size_t place : world_.running()) {
    if (diagnosed_.contains(place) || !sickness().is_healthy(world_.id(place))) continue;
    fail("true symptoms",
         fmt::format("{} has never reported {}", world_.name(place), to_string(*sickness().diagnosis)));
  }
}

}  // namespace dht::testing::simulation
