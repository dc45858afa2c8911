#include "leader/requests/step_aside.h"

#include <algorithm>
#include <chrono>
#include <set>

#include "map/copy_rules.h"

namespace dht::cluster {
namespace {

/// If a node does not repeat its request for this long, ignore the request: the node no longer wants to stop.
constexpr Duration kLongest = std::chrono::seconds(30);
/// How long a member waits for copies that do not advance. It waits only for partitions that need it to be served.
constexpr Duration kForLearners = std::chrono::seconds(5);

/// True if `node` is the primary and a node in `fit` can take over: a backup or, with `awaits_learners`, a learner.
bool can_hand_over(const PartitionRecord& record, NodeId node, const std::set<NodeId>& fit, bool awaits_learners,
                   const MemberTracker& members) {
  if (record.primary != node) return false;
  const auto is_fit = [&](NodeId other) { return fit.contains(other) && !members.is_worse(other, node); };
  return std::any_of(record.backups.begin(), record.backups.end(), is_fit) ||
         (awaits_learners && std::any_of(record.learners.begin(), record.learners.end(),
                                         [&](const LearnerRecord& learner) { return is_fit(learner.node); }));
}

/// True if the partition would be short without `node`, and the members in `fit` can still prevent that.
bool awaits_minimum(const PartitionRecord& record, NodeId node, const std::set<NodeId>& fit, const ClusterMap& map) {
  const std::size_t minimum = map.copies.minimum;
  return minimum > 1 && fit.size() >= minimum && record.is_held_by(node) &&
         count_holders(record, [&](NodeId holder) { return fit.contains(holder); }) < minimum;
}

/// True if the partitions that need `node` have lately become fewer, or their primaries have sent copies.
bool do_copies_advance(NodeId node, const std::set<NodeId>& fit, const LeaderContext& context) {
  TrackedMember* const member = context.members.find(node);
  if (member == nullptr || !member->step_aside) return false;
  std::set<NodeId> senders;
  std::size_t needed_for = 0;
  for (const PartitionRecord& record : context.map->partitions) {
    if (!can_hand_over(record, node, fit, true, context.members) && !awaits_minimum(record, node, fit, *context.map))
      continue;
    ++needed_for;
    senders.insert(record.primary);
  }
  std::uint64_t sent_bytes = 0;
  for (const NodeId sender : senders)
    sent_bytes += context.members.of(sender).report.copies.sent_bytes;
  TrackedMember::PlannedRestart& request = *member->step_aside;
  // A request that is repeated while no copy can be made begins its wait when a member returns.
  if (sent_bytes > request.sent_bytes || needed_for < request.needed_for || request.needed_for == 0)
    request.last_progress = context.now;
  request.sent_bytes = sent_bytes;
  request.needed_for = needed_for;
  // Reports come several times in a lease.
  const Duration lease = std::chrono::milliseconds(context.map->settings.lease_ms);
  return context.now - request.last_progress < std::max(kForLearners, 2 * lease);
}

/// Answers each member that has handed over every partition that another member can take.
void answer_ready_to_stop(const LeaderContext& context) {
  const std::vector<NodeId> asking = context.waiting.nodes(wire::CallKind::step_aside);
  if (asking.empty()) return;
  std::set<NodeId> fit;
  for (const NodeRecord& node : context.map->nodes) {
    const bool stays = !is_stepping_aside(context.members.of(node.id), context.now);
    if (node.state == NodeState::active && context.is_alive(node.id) && stays) fit.insert(node.id);
  }
  for (const NodeId node : asking) {
    const bool awaits_learners = do_copies_advance(node, fit, context);
    const auto is_to_go = [&](const PartitionRecord& record) {
      return can_hand_over(record, node, fit, awaits_learners, context.members) ||
             (awaits_learners && awaits_minimum(record, node, fit, *context.map));
    };
    if (std::any_of(context.map->partitions.begin(), context.map->partitions.end(), is_to_go)) continue;
    context.waiting.answer(wire::CallKind::step_aside, node, {.map = context.map}, context.effects);
  }
}

}  // namespace

void ask_to_step_aside(TrackedMember& member, std::uint64_t boot, Instant now) {
  if (!member.step_aside) member.step_aside = TrackedMember::PlannedRestart{};
  TrackedMember::PlannedRestart& request = *member.step_aside;
  if (request.boot != boot || now - request.last >= kLongest) request.last_progress = now;
  request.boot = boot;
  request.last = now;
}

bool end_step_aside(TrackedMember& member, std::uint64_t boot) {
  if (!member.step_aside || member.step_aside->boot == boot) return false;
  member.step_aside.reset();
  return true;
}

bool is_stepping_aside(const TrackedMember& member, Instant now) {
  return member.step_aside && now - member.step_aside->last < kLongest;
}

void answer_step_asides(const LeaderContext& context) {
  answer_ready_to_stop(context);
  for (const NodeId node : context.waiting.nodes(wire::CallKind::goodbye)) {
    if (!is_member(context.map->find(node)))
      context.waiting.answer(wire::CallKind::goodbye, node, {.map = context.map}, context.effects);
  }
}

}  // namespace dht::cluster
