// A naive planner: tries every layout, and judges it by the rules in plan/layout.h. Only for tiny clusters.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <map>
#include <set>
#include <vector>

#include "plan/layout.h"

namespace dht::cluster::naive {

using Layout = std::vector<PartitionHolders>;
using Members = std::vector<ZonedMember>;

/// One number for each of three rules, the most important first. Less is better.
using Score = std::array<std::size_t, 3>;

inline std::set<NodeId> holders_of(const PartitionHolders& partition) {
  std::set<NodeId> holders(partition.backups.begin(), partition.backups.end());
  holders.insert(partition.primary);
  return holders;
}

/// The sum of the squares, which is smallest if the counts are even.
template <typename Key>
std::size_t unevenness(const std::map<Key, std::size_t>& counts) {
  std::size_t sum = 0;
  for (const auto& [key, count] : counts)
    sum += count * count;
  return sum;
}

inline std::size_t zone_unevenness(const std::set<NodeId>& holders, const Members& members) {
  std::map<std::string_view, std::size_t> counts;
  for (const ZonedMember& member : members) {
    if (holders.contains(member.id)) ++counts[member.zone];
  }
  return unevenness(counts);
}

inline std::size_t new_copies(const PartitionHolders& before, std::set<NodeId> after) {
  for (const NodeId holder : holders_of(before))
    after.erase(holder);
  return after.size();
}

/// Judges by the rules 2 to 4.
inline Score score_holders(const Layout& before, const Layout& after, const Members& members) {
  Score score{};
  std::map<NodeId, std::size_t> copies;
  for (std::size_t p = 0; p < after.size(); ++p) {
    const std::set<NodeId> holders = holders_of(after[p]);
    score[0] += zone_unevenness(holders, members);
    score[2] += new_copies(before[p], holders);
    for (const NodeId holder : holders)
      ++copies[holder];
  }
  score[1] = unevenness(copies);
  return score;
}

/// Judges by the rules 5 and 6.
inline Score score_primaries(const Layout& before, const Layout& after) {
  std::map<NodeId, std::size_t> primaries;
  std::map<NodeId, std::size_t> backups;
  std::size_t changes = 0;
  for (std::size_t p = 0; p < after.size(); ++p) {
    ++primaries[after[p].primary];
    for (const NodeId backup : after[p].backups)
      ++backups[backup];
    if (after[p].primary != before[p].primary) ++changes;
  }
  return {unevenness(primaries), unevenness(backups), changes};
}

/// The best score of any holders. For at most 16 members and 15 partitions.
inline Score best_holders(const Layout& before, const Members& members, std::size_t copies) {
  // The key has each member's number of copies in four bits. Only the best layout with these numbers is continued.
  std::map<std::uint64_t, Score> best{{0, {}}};
  for (const PartitionHolders& partition : before) {
    std::map<std::uint64_t, Score> next;
    for (unsigned subset = 0; subset < 1U << members.size(); ++subset) {
      if (static_cast<std::size_t>(std::popcount(subset)) != std::min(copies, members.size())) continue;
      std::set<NodeId> holders;
      std::uint64_t added = 0;
      for (std::size_t i = 0; i < members.size(); ++i) {
        if ((subset >> i & 1) == 0) continue;
        holders.insert(members[i].id);
        added += std::uint64_t{1} << 4 * i;
      }
      const Score own{zone_unevenness(holders, members), 0, new_copies(partition, holders)};
      for (const auto& [counts, earlier] : best) {
        const Score sum{earlier[0] + own[0], 0, earlier[2] + own[2]};
        Score& kept = next.try_emplace(counts + added, sum).first->second;
        kept = std::min(kept, sum);
      }
    }
    best = std::move(next);
  }
  Score result{SIZE_MAX};
  for (auto [counts, score] : best) {
    for (std::uint64_t rest = counts; rest != 0; rest >>= 4)
      score[1] += (rest & 15) * (rest & 15);
    result = std::min(result, score);
  }
  return result;
}

/// The best score of any primaries among the holders in `after`. The partitions before `from` are fixed.
inline Score best_primaries(const Layout& before, Layout& after, std::size_t from = 0) {
  if (from == after.size()) return score_primaries(before, after);
  Score best = best_primaries(before, after, from + 1);
  for (NodeId& backup : after[from].backups) {
    std::swap(backup, after[from].primary);
    best = std::min(best, best_primaries(before, after, from + 1));
    std::swap(backup, after[from].primary);
  }
  return best;
}

}  // namespace dht::cluster::naive
