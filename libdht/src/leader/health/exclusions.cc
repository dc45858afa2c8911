#include "leader/health/exclusions.h"

#include <algorithm>
#include <chrono>
#include <tuple>

#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {

namespace {

constexpr Duration kRelapseWindow = std::chrono::minutes(10);
/// The wait before a return grows from 2 leases to 64.
constexpr unsigned kMostRelapses = 5;
constexpr int kHangingLeases = 4;
constexpr std::size_t kMostSymptoms = 16;

/// True for a restarted member that has not served yet. To keep it out costs nothing that its stop has not cost.
bool is_returning(NodeId node, const LeaderContext& at) {
  return at.members.of(node).is_returning && is_down(*at.map, node);
}

bool counts_for_limit(NodeId node, const LeaderContext& at) {
  return at.is_in_contact(node) && !is_returning(node, at);
}

/// Fewer than half of the members in contact.
std::size_t most_excluded(const LeaderContext& at) {
  const auto members =
      std::ranges::count_if(at.map->nodes, [&at](const NodeRecord& node) { return counts_for_limit(node.id, at); });
  return static_cast<std::size_t>(std::max<std::ptrdiff_t>(members - 1, 0) / 2);
}

/// True if the member has asked to leave, and holds no partition. Only a member that is not down can leave.
bool is_ready_to_leave(NodeId node, const LeaderContext& at) {
  const std::vector<NodeId> asking = at.waiting.nodes(wire::CallKind::leave);
  return std::ranges::contains(asking, node) && !holds_any_partition(*at.map, node);
}

}  // namespace

void Exclusions::inherit(const std::vector<Symptom>& told, const ClusterMap& map, Instant now) {
  for (const Symptom& symptom : told) {
    if (symptom.kind == Symptom::Kind::excluded && symptom.peer && is_down(map, symptom.node))
      excluded_[symptom.node] = {.peer = symptom.peer, .since = now, .last_cause_at = now};
  }
}

bool Exclusions::update(const LeaderContext& at) {
  const bool was_busy = !excluded_.empty() || !links_.links().empty();
  links_.update(at);
  const SlowDisks disks(at, lease_);
  sync_median_ms_ = disks.median_ms();
  write_pressure_ = disks.write_pressure();
  end_expired(at);
  for (const auto& [node, member] : at.members.all()) {
    // Its primaries must wait for this disk, or they would give the member up again.
    if (disks.may_be_sick(member.report.sync_recent_ms) && is_needed_for_minimum(node, at))
      sync_median_ms_ = std::max(sync_median_ms_, member.report.sync_recent_ms);
  }
  exclude(find_culprits(disks, at), at);
  fence_or_drain(at);
  list_symptoms(at);
  return was_busy || !excluded_.empty() || !links_.links().empty();
}

Exclusions::Culprits Exclusions::find_culprits(const SlowDisks& disks, const LeaderContext& at) const {
  Culprits culprits;
  Culprits down_anyway;  // these stay out even if the fault is general, or if too few members are left to tell
  for (const auto& [node, member] : at.members.all()) {
    // A sync that has ended is no reason to exclude a serving member, but it shows that the disk has not recovered.
    const bool is_out = contains(node) || is_down(*at.map, node);
    const std::uint64_t wait_ms = is_out ? member.report.sync_recent_ms : member.report.sync_pending_ms;
    if (!disks.may_be_sick(wait_ms) || !at.is_in_contact(node) || is_needed_for_minimum(node, at)) continue;
    if (is_down(*at.map, node)) down_anyway[node] = {.is_confirmed = true};
    if (is_down(*at.map, node) || disks.is_sick(wait_ms)) culprits[node] = {.is_confirmed = true};
  }
  if (culprits.empty() && links_.links().empty()) return culprits;
  const auto keep_out_returning = [&](bool is_peer_down) {
    for (const auto& [symptom, is_confirmed] : links_.links()) {
      if (!is_returning(symptom.node, at) || is_down(*at.map, symptom.peer) != is_peer_down) continue;
      if (!is_peer_down || !culprits.contains(symptom.peer))
        culprits[symptom.node] = down_anyway[symptom.node] = {symptom.peer, is_confirmed};
    }
  };
  keep_out_returning(false);
  const auto returning =
      std::ranges::count_if(culprits, [&](const auto& item) { return is_returning(item.first, at); });
  const std::size_t most = most_excluded(at) + static_cast<std::size_t>(returning);
  cover_links(at, most, culprits);
  if (culprits.size() > most) culprits = down_anyway;
  keep_out_returning(true);
  return culprits;
}

void Exclusions::cover_links(const LeaderContext& at, std::size_t most, Culprits& culprits) const {
  struct Suspect {
    std::set<NodeId> peers{};
    Cause cause{};
    bool has_reported = false;  ///< then it has probed its other links, too; the silent end may have more broken ones
  };
  const std::set<NodeId> needed = links_.links().empty() ? std::set<NodeId>{} : last_holders(at);
  while (culprits.size() <= most) {
    std::map<NodeId, Suspect> suspects;
    for (const auto& [symptom, is_confirmed] : links_.links()) {
      if (culprits.contains(symptom.node) || culprits.contains(symptom.peer) || is_returning(symptom.node, at))
        continue;
      // A report that may still be withdrawn must not shift the blame from an excluded member.
      if (!is_confirmed && !excluded_.empty()) continue;
      // The report about a member that is down for another reason is outdated: the member may have been restarted.
      if (is_down(*at.map, symptom.peer) && !contains(symptom.peer)) continue;
      // The leader is spared between equals. So it must first have had the time to probe its own other links.
      const bool awaits_probes = symptom.peer == at.self && !is_down(*at.map, symptom.node) &&
                                 std::chrono::milliseconds(symptom.duration_ms) < lease_ * 3 / 2;
      for (const auto& [one, other] : {std::pair(symptom.node, symptom.peer), std::pair(symptom.peer, symptom.node)}) {
        Suspect& suspect = suspects[one];
        suspect.peers.insert(other);
        suspect.has_reported = suspect.has_reported || one == symptom.node;
        if (!suspect.cause.is_confirmed) suspect.cause = {other, is_confirmed && !awaits_probes};
      }
    }
    if (suspects.empty()) return;
    const auto blame = [&](const auto& item) {
      return std::pair(item.second.peers.size(), contains(item.first) || is_down(*at.map, item.first));
    };
    const auto worst = blame(*std::ranges::max_element(suspects, {}, blame));
    std::erase_if(suspects, [&](const auto& item) { return blame(item) != worst; });
    const auto cost = [&](const auto& item) {
      return std::tuple(item.first == at.self, needed.contains(item.first), item.second.has_reported,
                        at.map->is_voter(item.first));
    };
    const auto& [culprit, suspect] = *std::ranges::min_element(suspects, {}, cost);
    culprits[culprit] = suspect.cause;
  }
}

void Exclusions::exclude(const Culprits& culprits, const LeaderContext& at) {
  if (culprits.empty()) return;
  const auto is_there = [&at](const auto& item) { return counts_for_limit(item.first, at); };
  const auto most = static_cast<std::ptrdiff_t>(most_excluded(at));
  // The first report of a member with several broken links may have put the blame on the wrong end.
  std::erase_if(excluded_, [&culprits](const auto& item) {
    const auto other_end = culprits.find(item.second.peer);
    return !culprits.contains(item.first) && other_end != culprits.end() && other_end->second.is_confirmed;
  });
  for (const auto& [node, cause] : culprits) {
    if (!contains(node)) {
      const bool has_room = std::ranges::count_if(excluded_, is_there) < most || is_down(*at.map, node);
      if (!cause.is_confirmed || !has_room) continue;
      const auto former = former_.find(node);
      const unsigned relapses = former == former_.end() ? 0 : std::min(former->second.relapses + 1, kMostRelapses);
      excluded_[node] = {.boot = at.grants.boot_of(node), .since = at.now, .relapses = relapses};
    }
    Exclusion& exclusion = excluded_[node];
    if (!cause.peer || !links_.is_broken(node, exclusion.peer)) exclusion.peer = cause.peer;
    exclusion.last_cause_at = at.now;
  }
}

void Exclusions::end_expired(const LeaderContext& at) {
  // While this leader was paused or had no lease, it could not see whether a fault went on.
  const bool was_blind = at.now - std::exchange(updated_at_, at.now) > lease_;
  for (auto& [node, exclusion] : excluded_) {
    if (was_blind) exclusion.last_cause_at = at.now;
    if (exclusion.boot == 0) exclusion.boot = at.grants.boot_of(node);
  }
  std::erase_if(former_, [&at](const auto& item) { return at.now - item.second.ended_at > kRelapseWindow; });
  std::erase_if(excluded_, [&](const auto& item) {
    const auto& [node, exclusion] = item;
    const std::uint64_t boot = at.grants.boot_of(node);
    const bool was_restarted = boot != 0 && boot != exclusion.boot;
    const bool is_cured = at.now - exclusion.last_cause_at >= lease_ * (2 << exclusion.relapses);
    const bool is_needed = !exclusion.peer && is_needed_for_minimum(node, at);
    if (!is_cured && !was_restarted && !is_needed && has_joined(*at.map, node)) return false;
    former_[node] = {at.now, exclusion.relapses};
    return true;
  });
}

bool Exclusions::is_needed_for_minimum(NodeId node, const LeaderContext& at) const {
  const bool hangs = std::chrono::milliseconds(at.members.of(node).report.sync_recent_ms) >= kHangingLeases * lease_;
  if (at.map->copies.minimum == 1 || hangs || !at.is_in_contact(node)) return false;
  const auto others = std::ranges::count_if(at.map->nodes, [&](const NodeRecord& other) {
    return other.id != node && is_member(&other) && can_serve(other.id, at);
  });
  return std::cmp_less(others, at.map->copies.minimum);
}

void Exclusions::fence_or_drain(const LeaderContext& at) {
  if (excluded_.empty()) return;
  const std::set<NodeId> needed = last_holders(at);
  for (auto& item : excluded_) {
    const NodeId node = item.first;
    Exclusion& exclusion = item.second;
    if (node == at.self) continue;  // the next leader decides
    // A primary whose disk hangs cannot complete its writes, and so cannot hand over. Only a failover frees its keys.
    const auto can_fail_over = [&](const PartitionRecord& record) {
      return record.primary == node &&
             count_holders(record, [&](NodeId holder) { return can_serve(holder, at); }) >= at.map->copies.minimum;
    };
    exclusion.has_failed_over = exclusion.has_failed_over || std::ranges::none_of(at.map->partitions, can_fail_over);
    // To take over or to resume a partition that has backups, a member needs a sync. So a disk that hangs is of use
    // only for partitions without backups.
    const auto is_sole_copy = [node](const PartitionRecord& record) {
      return record.primary == node && record.backups.empty();
    };
    const bool hangs = std::chrono::milliseconds(at.members.of(node).report.sync_pending_ms) >= kHangingLeases * lease_;
    const bool may_drain = exclusion.peer || (exclusion.has_failed_over &&
                                              (!hangs || std::ranges::any_of(at.map->partitions, is_sole_copy)));
    const bool is_needed = (needed.contains(node) && may_drain) || is_ready_to_leave(node, at);
    exclusion.is_fenced = !is_needed;
    exclusion.is_drained = exclusion.is_drained || is_needed;
  }
}

bool Exclusions::can_serve(NodeId node, const LeaderContext& at) const {
  return !contains(node) && !is_down(*at.map, node) && at.is_alive(node);
}

std::set<NodeId> Exclusions::last_holders(const LeaderContext& at) const {
  std::set<NodeId> holders;
  for (const PartitionRecord& record : at.map->partitions) {
    std::vector<NodeId> all = record.backups;
    all.push_back(record.primary);
    const std::size_t usable = count_holders(record, [&](NodeId node) { return can_serve(node, at); });
    for (const NodeId node : all) {
      if (usable - (can_serve(node, at) ? 1 : 0) < at.map->copies.minimum) holders.insert(node);
    }
  }
  return holders;
}

void Exclusions::list_symptoms(const LeaderContext& at) {
  symptoms_.clear();
  for (const auto& [node, exclusion] : excluded_) {
    const auto age_ms = static_cast<std::uint64_t>((at.now - exclusion.since) / std::chrono::milliseconds(1));
    symptoms_.push_back({Symptom::Kind::excluded, node, exclusion.peer, age_ms});
  }
  for (const auto& [node, member] : at.members.all()) {
    for (const Symptom& symptom : member.report.symptoms) {
      const bool is_local = symptom.kind == Symptom::Kind::slow_disk || symptom.kind == Symptom::Kind::stalled_copies;
      if (is_local && at.is_in_contact(node)) symptoms_.push_back({symptom.kind, node, {}, symptom.duration_ms});
    }
  }
  std::set<std::pair<NodeId, NodeId>> listed;
  for (auto [symptom, is_confirmed] : links_.links()) {
    // Both ends may report small frames, and mean the same.
    if (symptom.kind == Symptom::Kind::small_frames_only && symptom.peer < symptom.node)
      std::swap(symptom.node, symptom.peer);
    if (is_confirmed && listed.emplace(symptom.node, symptom.peer).second) symptoms_.push_back(symptom);
  }
  symptoms_.resize(std::min(symptoms_.size(), kMostSymptoms));
}

std::set<NodeId> Exclusions::fenced() const {
  std::set<NodeId> nodes;
  for (const auto& [node, exclusion] : excluded_) {
    if (exclusion.is_fenced) nodes.insert(node);
  }
  return nodes;
}

bool Exclusions::is_drained(NodeId node) const {
  const auto found = excluded_.find(node);
  return found != excluded_.end() && found->second.is_drained;
}

bool Exclusions::protects(NodeId backup, NodeId primary, Instant now) const {
  if (contains(backup)) return false;
  const auto found = excluded_.find(primary);
  return found != excluded_.end() ? found->second.is_fenced : links_.is_undecided(primary, backup, now);
}

}  // namespace dht::cluster
