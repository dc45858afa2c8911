#include "leader/requests/join_requests.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "leader/refusal.h"
#include "leader/requests/admission.h"

namespace dht::cluster {

using wire::Answer;
using wire::CallKind;

namespace {

std::uint64_t moves_to(NodeId node, const std::map<NodeId, std::uint64_t>& moves_left) {
  const auto found = moves_left.find(node);
  return found != moves_left.end() ? found->second : 0;
}

bool is_joining(const NodeRecord* node) { return node != nullptr && node->state == NodeState::joining; }

/// True if the node is in the chosen map or in the proposed map.
bool is_in_sight(NodeId node, const LeaderContext& context) {
  return context.map->find(node) != nullptr || (context.proposal != nullptr && context.proposal->find(node) != nullptr);
}

}  // namespace

void JoinRequests::ask(const wire::Call& call, std::uint64_t wall_ms, const LeaderContext& context) {
  const NodeId id = call.node.id;
  const ClusterMap& newest = context.proposal ? *context.proposal : *context.map;  // it may raise the protocol version
  std::optional<Answer> refused = judge_call(call, wall_ms, newest, max_clock_skew_ms_);
  if (!refused && closed_) refused = closed_for_now();
  if (!refused) refused = judge_record(call.node, context);
  if (!refused) refused = judge_entries(call, context);
  for (const auto& [other, join] : joins_) {
    if (refused || other == id || !join.wanted || join.node.name != call.node.name) continue;
    refused = name_taken(join.node, call.node);
  }
  if (refused || call.is_trial) {
    context.waiting.answer(CallKind::join, id, refused ? *std::move(refused) : Answer{}, context.effects);
    return;
  }
  Join& join = joins_.try_emplace(id, Join{.node = call.node, .begun = context.now}).first->second;
  join.from = call.from;
  join.wanted = true;
  join.activating = false;
  if (context.map->find(id) == nullptr) join.node = call.node;
}

void JoinRequests::ask_activation(NodeId node, const LeaderContext& context) {
  const auto found = joins_.find(node);
  if (found == joins_.end() || found->second.given_up || !is_joining(context.map->find(node))) return;
  found->second.activating = true;
}

void JoinRequests::give_up(NodeId node, const LeaderContext& context) {
  const auto found = joins_.find(node);
  if (found == joins_.end()) return;
  found->second.given_up = true;
  found->second.activating = false;
  refuse(found->second, refusal(Errc::cancelled, "the join was cancelled"), context);
}

void JoinRequests::close_abandoned(const LeaderContext& context) {
  for (auto& [id, join] : joins_) {
    if (!is_in_sight(id, context) || is_member(context.map->find(id))) join.given_up = false;
  }
  for (const NodeId id : context.waiting.nodes(CallKind::abandon)) {
    const NodeRecord* node = context.map->find(id);
    if (is_joining(node) || (node == nullptr && is_in_sight(id, context))) continue;
    context.waiting.answer(CallKind::abandon, id, node == nullptr ? Answer{} : member_already(*node), context.effects);
  }
}

void JoinRequests::adopt(const ClusterMap& map, Instant now) {
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::joining) joins_.try_emplace(node.id, Join{.node = node, .begun = now});
  }
}

void JoinRequests::remove_failed(const LeaderContext& context, MapChange& change) const {
  for (const auto& [id, join] : joins_) {
    if (!is_joining(change.map().find(id))) continue;
    if (join.given_up || !context.is_alive(id)) change.remove_node(id);
  }
}

void JoinRequests::activate(MapChange& change) const {
  for (const auto& [id, join] : joins_) {
    if (join.activating && is_joining(change.map().find(id))) change.activate(id);
  }
}

void JoinRequests::admit(const LeaderContext& context, MapChange& change) {
  for (auto& [id, join] : joins_) {
    if (!join.wanted || join.given_up) continue;
    if (const NodeRecord* listed = context.map->find(id)) {
      if (listed->state == NodeState::joining || change.map().find(id) == nullptr) continue;
      // A member that is a voter must lose its vote before it can be removed.
      if (listed->state != NodeState::leaving && is_removable(change.map(), id)) {
        change.remove_node(id);
      } else if (primaries_of(change.map(), id) > 0) {
        refuse(join, member_already(*listed), context);
      }
      continue;
    }
    std::optional<Answer> refused = closed_ ? std::optional(closed_for_now()) : std::nullopt;
    if (!refused) refused = make_room(join.node, context, change);
    if (refused) {
      refuse(join, *std::move(refused), context);
    } else {
      change.add_joining(join.node);
    }
  }
}

std::set<NodeId> JoinRequests::starting_over(const ClusterMap& map) const {
  std::set<NodeId> nodes;
  for (const auto& [id, join] : joins_) {
    const NodeRecord* node = map.find(id);
    const bool was_member = node != nullptr && (node->state == NodeState::active || node->state == NodeState::down);
    if (join.wanted && was_member) nodes.insert(id);
  }
  return nodes;
}

void JoinRequests::count_moves(const ClusterMap& next, const std::map<NodeId, std::uint64_t>& moves_left) {
  for (auto& [id, join] : joins_) {
    if (join.total == 0 && is_member(next.find(id))) join.total = moves_to(id, moves_left);
  }
}

bool JoinRequests::awaits_quiet(const WaitingCalls& waiting) const {
  return !joins_.empty() || !waiting.nodes(CallKind::settle).empty();
}

void JoinRequests::answer(const LeaderContext& context, bool quiet) {
  for (auto& [id, join] : joins_)
    answer_listed(join, context);
  answer_activations(context);
  answer_settled(context, quiet);
  forget_finished(context, quiet);
}

void JoinRequests::refuse(Join& join, Answer answer, const LeaderContext& context) {
  join.wanted = false;
  context.waiting.answer(CallKind::join, join.node.id, std::move(answer), context.effects);
}

void JoinRequests::answer_listed(Join& join, const LeaderContext& context) {
  if (!join.wanted || join.given_up || !is_joining(context.map->find(join.node.id))) return;
  Answer answer;
  answer.map = context.map;
  for (const NodeRecord& member : context.map->nodes) {
    if (!is_member(&member) || !context.is_alive(member.id)) continue;
    // Wait until each member has reported or is marked as down. At first, dead members count as alive for a new leader.
    // Without this wait, the joining node would ask a dead member to drop copies.
    if (!context.members.of(member.id).reported_at) return;
    answer.drop_copies |= join.from && context.members.of(member.id).may_hold_copies(join.from);
  }
  join.wanted = false;
  context.waiting.answer(CallKind::join, join.node.id, std::move(answer), context.effects);
}

void JoinRequests::answer_activations(const LeaderContext& context) const {
  for (const NodeId id : context.waiting.nodes(CallKind::activate)) {
    const auto join = joins_.find(id);
    Answer answer;
    const NodeRecord* node = context.map->find(id);
    if (node != nullptr && node->state != NodeState::joining) {
      answer.map = context.map;  // even if the node is now down
    } else if (join != joins_.end() && join->second.activating && is_joining(node)) {
      continue;
    } else if (context.proposal != nullptr && is_member(context.proposal->find(id))) {
      continue;
    } else {
      answer = refusal(
          Errc::not_applied,
          "the join was cancelled, because the node did not answer for too long or gave up; start the join again");
    }
    context.waiting.answer(CallKind::activate, id, std::move(answer), context.effects);
  }
}

void JoinRequests::answer_settled(const LeaderContext& context, bool quiet) {
  for (const NodeId id : context.waiting.nodes(CallKind::settle)) {
    const NodeRecord* node = context.map->find(id);
    if (node == nullptr) {
      context.waiting.answer(CallKind::settle, id,
                             refusal(Errc::not_applied, "this node is not a member of the cluster"), context.effects);
    } else if (node->state == NodeState::down) {
      // The node waits for this answer, so it is probably alive. Then its next heartbeats make it active again.
      context.waiting.answer(
          CallKind::settle, id,
          refusal_for_now(Errc::not_applied, "this node did not answer for too long and counts as down"),
          context.effects);
    } else if (node->state == NodeState::active && quiet) {
      context.waiting.answer(CallKind::settle, id, {}, context.effects);
    }
  }
}

void JoinRequests::forget_finished(const LeaderContext& context, bool quiet) {
  std::erase_if(joins_, [&](const auto& entry) {
    const auto& [id, join] = entry;
    if (join.wanted || join.given_up || context.waiting.has(CallKind::settle, id)) return false;
    const NodeRecord* node = context.map->find(id);
    if (node == nullptr) return true;
    return node->state == NodeState::active ? quiet : !is_joining(node);
  });
}

void JoinRequests::report(const std::map<NodeId, std::uint64_t>& moves_left, Instant now,
                          std::vector<JoinLeaveProgress>& reports) const {
  for (const auto& [id, join] : joins_) {
    const std::uint64_t left = std::min(join.total, moves_to(id, moves_left));
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(now - join.begun);
    reports.push_back({.is_join = true,
                       .node = id,
                       .name = join.node.name,
                       .done = join.total - left,
                       .total = join.total,
                       .age_ms = static_cast<std::uint64_t>(age.count())});
  }
}

}  // namespace dht::cluster
