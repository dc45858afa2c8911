#include "leader/integrity/copy_faults.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "leader/room/room.h"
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

/// A member that cannot open its directory is down, but asks for its replacement until a successor has its name.
bool runs_or_asks(NodeId node, const LeaderContext& context) {
  const ClusterMap& map = *context.map;
  if (!is_down(map, node)) return is_running(node, context);
  return context.members.of(node).asks_for_replacement(context.now) &&
         map.find_name(map.find(node)->name)->state == NodeState::down;
}

/// The minimum of copies. But if so many members are damaged that the others cannot reach it, then all of the others.
std::size_t sound_holders_needed(const LeaderContext& context) {
  const auto sound =
      std::ranges::count_if(context.members.all(), [](const auto& item) { return !item.second.is_damaged(); });
  const std::size_t minimum = context.map->copies.wanted_minimum;
  return context.map->nodes.size() > minimum ? std::clamp<std::size_t>(static_cast<std::size_t>(sound), 1, minimum)
                                             : minimum;
}

/// A primary names a backup that differs alone. But only the backups' digests show that the primary differs alone.
CopyFault with_outlier(CopyFault difference, const LeaderContext& context) {
  const auto do_backups_agree = [&](PartitionId p) {
    if (p >= context.map->partitions.size() || context.map->partitions[p].primary != difference.node) return false;
    const auto digest_of = [&](NodeId node) {
      const PartitionReport* const report = context.members.of(node).find(p);
      return report != nullptr ? report->differing_digest : 0;
    };
    const std::uint64_t digest = digest_of(difference.peer);
    return digest != 0 && std::ranges::count(context.map->partitions[p].backups, digest, digest_of) > 1;
  };
  if (!difference.outlier && std::ranges::all_of(difference.partitions, do_backups_agree))
    difference.outlier = difference.node;
  return difference;
}

/// True if `other` is the same difference as the other member reports it, perhaps with further partitions.
bool is_mirrored_by(const CopyFault& difference, const CopyFault& other) {
  return other.node == difference.peer && other.peer == difference.node && other.outlier == difference.outlier &&
         other.count >= difference.count && std::ranges::includes(other.partitions, difference.partitions);
}

/// Members learn from the list (node/scrub/known_differences.h), and the list is short. So news comes first.
void add_differences(const LeaderContext& context, std::vector<CopyFault>& faults) {
  enum class News : std::uint8_t { outlier, for_peer, none };
  std::multimap<News, CopyFault> differences;
  for (const auto& [node, member] : context.members.all()) {
    for (const CopyFault& reported : member.report.differences) {
      // A copy that cannot be read differs, too, and its member may not have reported the damage yet.
      const TrackedMember& peer = context.members.of(reported.peer);
      const bool is_explained =
          member.is_damaged() || peer.is_damaged() || peer.reported_time <= member.differences_since;
      if (is_explained || !is_running(node, context) || !is_running(reported.peer, context)) continue;
      const bool is_known_to_peer =
          std::ranges::any_of(peer.report.differences, std::bind_front(is_mirrored_by, std::cref(reported)));
      CopyFault difference = with_outlier(reported, context);
      News news = is_known_to_peer ? News::none : News::for_peer;
      if (difference.outlier != reported.outlier) news = News::outlier;
      differences.emplace(news, std::move(difference));
    }
  }
  for (const auto& [news, difference] : differences) {
    const bool is_listed = std::ranges::any_of(faults, std::bind_front(is_mirrored_by, std::cref(difference)));
    if (!is_listed && faults.size() < kMostCopyFaults) faults.push_back(difference);
  }
}

/// Returns the first obstacle to the replacement of the member's directory.
CopyFault judge_damage(NodeId node, const LeaderContext& context, bool are_copies_moving) {
  const ClusterMap& map = *context.map;
  const TrackedMember& damaged = context.members.of(node);
  const std::size_t needed = sound_holders_needed(context);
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
    const bool may_have_old_copy = is_down(map, node) || damaged.old_copy(p) || damaged.released_at.contains(p);
    if (!record.is_held_by(node) && !may_have_old_copy) continue;
    const bool must_stay = record.is_held_by(node) && (are_copies_moving || !is_sound(record.primary));
    const auto is_whole = [&](NodeId other) {
      return is_running(other, context) && !context.members.of(other).has_hole(p);
    };
    if (record.primary == node && count_holders(record, is_whole) == 0) {
      last_copy.add_partition(p);
    } else if (count_holders(record, is_unverified) != 0) {
      verifying.add_partition(p);
    } else if (must_stay || count_holders(record, is_sound) < needed) {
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

std::vector<CopyFault> list_copy_faults(const LeaderContext& context, bool are_copies_moving) {
  std::vector<NodeId> damaged;
  for (const auto& [node, member] : context.members.all()) {
    if (member.is_damaged() && runs_or_asks(node, context)) damaged.push_back(node);
  }
  // A member that waits for a person must not hold up the others. Then the member whose copies serve least is first.
  std::ranges::stable_sort(damaged, {}, [&](NodeId node) {
    const TrackedMember& member = context.members.of(node);
    const bool needs_person = !member.asks_for_replacement(context.now) || !member.replacement.obstacle.empty();
    return std::tuple(needs_person, is_running(node, context), member.report.copies.held);
  });
  damaged.resize(std::min(damaged.size(), kMostCopyFaults));
  std::vector<CopyFault> faults;
  bool frees_voter = false;
  for (const NodeId node : damaged) {
    const TrackedMember& member = context.members.of(node);
    CopyFault& fault = faults.emplace_back(judge_damage(node, context, are_copies_moving));
    fault.node = node;
    fault.cause = member.report.damage;
    if (member.asks_for_replacement(context.now)) fault.replacement_obstacle = member.replacement.obstacle;
    // Two voters that are replaced together may cost the majority.
    if (fault.stage == Stage::replaceable && context.map->is_voter(node) && std::exchange(frees_voter, true))
      fault.stage = Stage::needs_voters;
  }
  add_differences(context, faults);
  return faults;
}

ScrubRequest newest_scrub_request(const LeaderContext& context) {
  ScrubRequest newest = 0;
  for (const auto& [node, member] : context.members.all()) {
    const ScrubRequest request = member.report.usage.scrub.value_or(ScrubStatus{}).requested;
    if (request > newest && runs_or_asks(node, context)) newest = request;
  }
  return newest;
}

}  // namespace dht::cluster
