#include "leader/copy_faults.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "leader/room.h"
#include "map/copy_rules.h"

namespace dht::cluster {
namespace {

using Stage = CopyFault::Stage;

constexpr std::size_t kMostCopyFaults = 8;

bool is_running(NodeId node, const LeaderContext& context) {
  return is_member(context.map->find(node)) && context.is_alive(node);
}

bool is_vote_needed(NodeId node, const LeaderContext& context) {
  const auto others = std::ranges::count_if(context.map->voters,
                                            [&](NodeId voter) { return voter != node && is_running(voter, context); });
  return !context.map->next_voters.empty() || std::cmp_less_equal(2 * others, context.map->voters.size());
}

/// Returns the first obstacle to the replacement of the member's directory.
CopyFault judge_damage(NodeId node, const LeaderContext& context) {
  const ClusterMap& map = *context.map;
  const TrackedMember& damaged = context.members.of(node);
  const std::size_t needed = map.copies.wanted_minimum;
  CopyFault last_copy{.stage = Stage::last_copy};
  CopyFault verifying{.stage = Stage::verifying};
  CopyFault draining{.stage = Stage::draining};
  const auto is_sound = [&](NodeId other) {
    return is_running(other, context) && !context.members.of(other).is_damaged();
  };
  const auto is_unverified = [&](NodeId other) {
    const bool is_pending = is_sound(other) && !context.members.of(other).is_verified_for(damaged);
    if (is_pending) verifying.peer = other;
    return is_pending;
  };
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    const PartitionRecord& record = map.partitions[p];
    if (!record.is_held_by(node) && !damaged.old_copy(p) && !damaged.released_at.contains(p)) continue;
    const auto is_whole = [&](NodeId other) {
      return is_running(other, context) && !context.members.of(other).has_hole(p);
    };
    if (record.primary == node && count_holders(record, is_whole) == 0) {
      last_copy.add_partition(p);
    } else if (count_holders(record, is_unverified) != 0) {
      verifying.add_partition(p);
    } else if (record.is_held_by(node) || count_holders(record, is_sound) < needed) {
      draining.add_partition(p);
    }
  }
  if (last_copy.count != 0) return last_copy;
  if (staying_members(map, context).size() < needed) return {.stage = Stage::needs_member};
  if (verifying.count != 0) return verifying;
  // A member that has just returned may not have listed its old copies yet.
  if (draining.count != 0 || damaged.returned_at || damaged.awaited_report) return draining;
  return {.stage = is_vote_needed(node, context) ? Stage::needs_voters : Stage::replaceable};
}

}  // namespace

std::vector<CopyFault> list_copy_faults(const LeaderContext& context) {
  std::vector<CopyFault> faults;
  bool frees_voter = false;
  for (const auto& [node, member] : context.members.all()) {
    if (!member.is_damaged() || !is_running(node, context) || faults.size() == kMostCopyFaults) continue;
    CopyFault& fault = faults.emplace_back(judge_damage(node, context));
    fault.node = node;
    fault.cause = member.report.damage;
    // Two voters that are replaced together may cost the majority.
    if (fault.stage == Stage::replaceable && context.map->is_voter(node) && std::exchange(frees_voter, true))
      fault.stage = Stage::needs_voters;
  }
  for (const auto& [node, member] : context.members.all()) {
    for (const CopyFault& difference : member.report.differences) {
      // A copy that cannot be read differs, too, and its member may not have reported the damage yet.
      const TrackedMember& peer = context.members.of(difference.peer);
      const bool is_explained =
          member.is_damaged() || peer.is_damaged() || peer.reported_time <= member.differences_since;
      if (!is_explained && is_running(node, context) && is_running(difference.peer, context) &&
          faults.size() < kMostCopyFaults)
        faults.push_back(difference);
    }
  }
  return faults;
}

ScrubRequest newest_scrub_request(const LeaderContext& context) {
  ScrubRequest newest = 0;
  for (const auto& [node, member] : context.members.all()) {
    const ScrubRequest request = member.report.usage.scrub.value_or(ScrubStatus{}).requested;
    if (request > newest && is_running(node, context)) newest = request;
  }
  return newest;
}

}  // namespace dht::cluster
