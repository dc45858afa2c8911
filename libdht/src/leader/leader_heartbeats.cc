// Leader: takes the members' reports, and tells them the state of the cluster.
#include <algorithm>
#include <functional>
#include <utility>

#include "leader/health/wrong_clocks.h"
#include "leader/integrity/copy_faults.h"
#include "leader/integrity/copy_warnings.h"
#include "leader/leader.h"
#include "leader/member_addresses.h"
#include "leader/refusal.h"
#include "leader/requests/step_aside.h"
#include "leader/room/room.h"
#include "map/copy_rules.h"

namespace dht::cluster {

void Leader::on_heartbeat(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects, bool may_grant) {
  advance_clock(now);
  if (TrackedMember* member = members_.find(call.node.id)) take_report(call, *member, now);
  if (forgets_.await_reports() || takeover_.awaits_reports() || !suspects_.partitions().empty() ||
      members_.of(call.node.id).suspect_since)
    note_news();
  // The leave may wait for this report of old copies.
  if (waiting_.has(wire::CallKind::leave, call.node.id) && count_short_partitions(*map_) != 0) note_news();
  // A leader without a lease may have been replaced. The error makes the caller look for another leader.
  wire::Answer answer = holds_lease(now) ? wire::Answer{} : no_majority();
  wire::HeartbeatAnswer& told = answer.heartbeat;
  const std::optional<wire::LeaseRequest>& ask = call.heartbeat.lease_ask;
  if (call.heartbeat.revision < map_->revision) answer.map = map_;
  if (ask) told.grant = grant(call.node.id, *ask, may_grant, now);
  // Do not wait for the next tick: until then the member would be marked as active again.
  const bool may_return = is_down(*map_, call.node.id) && !exclusions_.contains(call.node.id);
  if (may_return && !call.report.symptoms.empty()) update_exclusions(now, effects);
  told.symptoms = exclusions_.symptoms();
  told.sync_median_ms = exclusions_.sync_median_ms();
  constexpr std::uint64_t kRemindedEach = 16;
  const bool reminds = ask && (!ask->holds_lease || ask->number % kRemindedEach == 0);
  // The table's use travels only as a reminder, if it is news to the member, or while it is in doubt.
  if (reminds || use_ != call.report.use || (use_ == TableUse::unused && lacks_reports_)) {
    answer.use = use_;
    told.lacks_reports = lacks_reports_;
  }
  told.write_pressure = exclusions_.write_pressure();
  if (const NodeRecord* node = map_->find(call.node.id)) note_condition(*node, now);
  told.conditions = conditions_.changes_since(call.heartbeat.conditions_version);
  told.eviction_ppm = members_.evicting_backups(call.node.id, *map_);
  told.entries_elsewhere = members_.entries_besides(call.node.id);
  told.expiring_elsewhere = members_.expiring_besides(call.node.id);
  told.warnings = moves_.warnings();
  told.warnings.append_range(outlook_.warnings());
  told.warnings.append_range(warnings_);
  std::ranges::stable_sort(told.warnings, {}, &Warning::kind);
  told.draining = draining_;
  answer.copy_faults = copy_faults_;
  if (scrub_request_ != 0 || call.report.suspect_for_ms != 0) told.scrub_request = scrub_request_;
  told.compares_copies = call.report.suspect_for_ms != 0;
  told.confirmed_copies = suspects_.confirmed_copies(call.node.id);
  told.least_room_bytes = outlook_.least_room_bytes();
  if (const std::optional<Duration> left = protocol_.time_left(now))
    told.protocol_raise_in_s = static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::seconds>(*left).count());
  effects.replies.push_back({ticket, std::move(answer)});
  advance(now, effects);
}

void Leader::take_report(const wire::Call& call, TrackedMember& member, Instant now) {
  const NodeRecord& listed = *map_->find(call.node.id);
  member.protocol = call.protocol;
  member.keeps_protocol = call.keeps_protocol;
  const bool has_changed_syncs = std::exchange(member.skips_syncs, call.skips_syncs) != call.skips_syncs;
  if (has_changed_syncs) note_news();
  if (call.heartbeat.lease_ask) member.is_returning = call.heartbeat.is_returning;
  // Ignore a joining node's report: it is about the node's own cluster.
  if (is_member(&listed)) {
    if (member.acknowledge(call.heartbeat.revision)) note_news();
    if (!member.reported_at || member.room_doubt.update(member.report, call.report, now, lease_)) {
      moves_.note_room_news();
      note_news();
    }
    if (listed.state == NodeState::active) outlook_.note_report(call.report);
    if (member.report.differences != call.report.differences) member.differences_since = now;
    if (members_.take_report(member, call.report, call.heartbeat.revision)) note_news();
    if (std::exchange(member.eligible_copies, call.heartbeat.eligible_copies) != call.heartbeat.eligible_copies)
      note_news();
    use_ = wire::merged(use_, call.report.use);
    member.reported_time = now;
    member.wall_ms = call.wall_ms;
    const bool is_suspect = std::ranges::any_of(
        call.report.partitions, [](const PartitionReport& copy) { return copy.suspect || copy.uncompared; });
    if (!member.suspect_since) member.suspect_since_revision = map_->revision;
    member.suspect_since = is_suspect ? std::optional(member.suspect_since.value_or(now)) : std::nullopt;
  } else if (listed.state == NodeState::down) {
    member.take_symptoms(call.report);
  }
  if (note_address(call.node, listed, member)) note_news();
  if (member.returned_at && call.heartbeat.revision >= *member.returned_at) {
    member.returned_at.reset();
    note_news();
  }
  if (member.awaited_report && call.heartbeat.revision >= *member.awaited_report) {
    member.awaited_report.reset();
    note_news();
  }
  if (call.heartbeat.lease_ask && end_step_aside(member, call.heartbeat.lease_ask->boot)) note_news();
}

void Leader::survey_members(const LeaderContext& at) {
  const Instant now = at.now;
  outlook_.update(at, moves_.exchange_state());
  draining_.clear();
  lacks_reports_ = false;
  for (const NodeRecord& node : map_->nodes) {
    TrackedMember& member = *members_.find(node.id);
    member.is_draining = is_draining(node.id, now);
    const bool departs = node.id == self_ && now < wants_to_depart_until_;
    if ((member.is_draining || departs) && node.state == NodeState::active) draining_.push_back(node.id);
    note_condition(node, now);
    if (node.state == NodeState::down || (is_member(&node) && !member.reported_at)) lacks_reports_ = true;
  }
  warnings_ = warn_of_clocks(at, now - cluster_time_zero_);
  copy_faults_ = list_copy_faults(at, !moves_.moves_left().empty());
  if (suspects_.waiting().count != 0) copy_faults_.push_back(suspects_.waiting());
  for (const std::vector<Warning>& more : {relief_.warnings(at), warn_of_copies(at, copy_faults_), warn_of_intents(at)})
    warnings_.append_range(more);
  scrub_request_ = newest_scrub_request(at);
  if (moves_.moves_left().empty()) {
    move_meter_.reset();
  } else if (move_meter_.is_due(now) && members_.have_reported(answering_members(*map_, at))) {
    move_meter_.add(now, sample_moves(*map_, members_, moves_.planned_copies()));
  }
}

void Leader::note_condition(const NodeRecord& node, Instant now) {
  using enum wire::MemberCondition;
  if (node.state == NodeState::down) return conditions_.set(node.id, normal);
  if (!grants_.is_alive(node.id, now)) return conditions_.set(node.id, silent);
  conditions_.set(node.id, members_.of(node.id).report.is_full ? full : normal);
}

ClusterStatistics Leader::statistics(Instant now) const {
  ClusterStatistics result{.operations = operations(now)};
  if (!moves_.moves_left().empty()) result.move = move_meter_.progress(now);
  for (const auto& [node, member] : members_.all())
    result.members.push_back({node, member.report.statistics, member.report.usage});
  constexpr std::size_t kMostLargest = 64;
  for (const auto& [p, bytes] : large_partitions(*map_, members_))
    result.largest.push_back({p, bytes});
  std::ranges::stable_sort(result.largest, std::greater(), &PartitionSize::bytes);
  result.largest.resize(std::min(result.largest.size(), kMostLargest));
  if (!has_limits(*map_, members_)) return result;
  const RoomSurvey survey(*map_, members_);
  for (MemberStatistics& member : result.members) {
    const std::uint64_t room = survey.room(member.node, CopyPurpose::rebalance);
    if (room != kUnlimitedRoom) member.room_bytes = room;
  }
  return result;
}

std::vector<JoinLeaveProgress> Leader::operations(Instant now) const {
  const ClusterMap& newest = proposal_ ? *proposal_ : *map_;
  std::vector<JoinLeaveProgress> result;
  joins_.report(moves_.moves_left(), now, result);
  leaves_.report(newest, now, result);
  // `bytes_done` is what a joining node holds now, or what a leaving node has given away.
  for (JoinLeaveProgress& operation : result) {
    const TrackedMember& member = members_.of(operation.node);
    const std::uint64_t held = member.report.statistics.bytes;
    const std::uint64_t at_leave = member.bytes_at_leave.value_or(held);
    operation.bytes_done = operation.is_join ? held : at_leave - std::min(at_leave, held);
  }
  return result;
}

}  // namespace dht::cluster
