#include "leader/integrity/copy_warnings.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "map/node_roles.h"

namespace dht::cluster {

namespace {

void warn_of_last_copies(const LeaderContext& context, std::vector<Warning>& warnings) {
  const ClusterMap& map = *context.map;
  if (map.copies.minimum == 1 || count_members(map) == map.nodes.size()) return;
  // A member that has just returned may not have listed its old copies yet.
  const auto is_unknown = [](const auto& item) { return item.second.returned_at || item.second.awaited_report; };
  if (std::ranges::any_of(context.members.all(), is_unknown)) return;
  std::map<std::pair<NodeId, NodeId>, std::uint32_t> counts;
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    const PartitionRecord& record = map.partitions[p];
    if (!record.backups.empty() || !record.learners.empty() || !is_down(map, record.primary)) continue;
    const auto old = context.members.newest_old_copy(p, map);
    ++counts[{record.primary, old ? old->node : NodeId{}}];
  }
  for (const auto& [nodes, count] : counts) {
    if (context.members.is_forked(nodes.first)) continue;  // neither a start nor a forget is the cure
    warnings.push_back(
        {.kind = Warning::Kind::last_copy_down, .node = nodes.first, .count = count, .peer = nodes.second});
  }
}

}  // namespace

std::vector<Warning> warn_of_copies(const LeaderContext& context, const std::vector<CopyFault>& faults) {
  constexpr std::size_t kMostCopyWarnings = 16;
  Warning differences{Warning::Kind::copies_differ};
  for (const CopyFault& fault : faults) {
    if (fault.kind == CopyFault::Kind::different) ++differences.count;
    if (fault.outlier) differences.node = fault.outlier;
  }
  std::vector<Warning> warnings;
  if (differences.count != 0) warnings.push_back(differences);
  warn_of_last_copies(context, warnings);
  for (const auto& [node, member] : context.members.all()) {
    if (!context.is_alive(node)) continue;
    for (const Warning& warning : member.report.warnings) {
      if (warning.kind == Warning::Kind::blocking_intent) continue;
      // Many members may report the same fork, and the limit must not cut it off.
      if (warning.kind != Warning::Kind::forked_member) {
        warnings.push_back(warning);
      } else if (!std::ranges::contains(warnings, warning)) {
        warnings.insert(warnings.begin(), warning);
      }
    }
  }
  warnings.resize(std::min(warnings.size(), kMostCopyWarnings));
  return warnings;
}

std::vector<Warning> warn_of_intents(const LeaderContext& context) {
  constexpr std::size_t kMostIntentWarnings = 4;
  std::vector<Warning> warnings;
  for (const auto& [node, member] : context.members.all()) {
    if (!context.is_alive(node)) continue;
    for (const Warning& warning : member.report.warnings) {
      if (warning.kind == Warning::Kind::blocking_intent) warnings.push_back(warning);
    }
  }
  std::ranges::stable_sort(warnings, std::greater{}, &Warning::duration_ms);
  warnings.resize(std::min(warnings.size(), kMostIntentWarnings));
  return warnings;
}

}  // namespace dht::cluster
