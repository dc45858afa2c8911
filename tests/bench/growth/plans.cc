#include "plans.h"

#include <algorithm>
#include <functional>
#include <stdexcept>
#include <vector>

#include <dht/cluster_map.h>

#include "figures.h"
#include "plan/exchanges.h"
#include "plan/layout.h"

namespace dht::growth {

namespace {

using Layout = std::vector<PartitionHolders>;

/// The median processor time of up to seven runs, or of fewer if a run takes long.
template <typename Work>
double median_us(Work work) {
  std::vector<double> times;
  double total = 0;
  while (times.size() < 7 && total < 0.5) {
    const double begun = processor_seconds();
    work();
    times.push_back(processor_seconds() - begun);
    total += times.back();
  }
  std::ranges::sort(times);
  return times[times.size() / 2] * 1e6;
}

bool holds(const PartitionHolders& holding, NodeId node) {
  return holding.primary == node || std::ranges::find(holding.backups, node) != holding.backups.end();
}

/// The number of new copies: (partition, node) pairs that are in `after` and not in `before`.
std::uint64_t new_holders(const Layout& before, const Layout& after) {
  std::uint64_t count = 0;
  for (std::size_t p = 0; p < after.size(); ++p) {
    if (!holds(before[p], after[p].primary)) ++count;
    for (const NodeId backup : after[p].backups)
      count += holds(before[p], backup) ? 0 : 1;
  }
  return count;
}

double measure_exchanges(const ClusterMap& map) {
  constexpr std::size_t kLargestListed = 32;
  const Layout layout = holdings(map);
  std::vector<cluster::WeighedPartition> partitions(layout.size());
  for (std::size_t rank = 1; rank <= 10 * map.nodes.size(); ++rank)
    partitions[rank * 7919 % partitions.size()].bytes += (std::uint64_t{1} << 40U) / rank;
  std::vector<cluster::LoadedMember> loads;
  double all_bytes = 0;
  const std::vector<ZonedMember> zoned = members(map);  // `loads` has views of their zones
  for (const ZonedMember& member : zoned) {
    cluster::LoadedMember& load = loads.emplace_back(cluster::LoadedMember{.id = member.id, .zone = member.zone});
    for (PartitionId p = 0; p < layout.size(); ++p) {
      if (!holds(layout[p], member.id)) continue;
      load.heavy.push_back(p);
      load.share_bytes += static_cast<double>(partitions[p].bytes);
    }
    all_bytes += load.share_bytes;
    std::ranges::sort(load.heavy, std::greater(), [&](PartitionId p) { return partitions[p].bytes; });
    load.heavy.resize(std::min(load.heavy.size(), kLargestListed));
  }
  for (cluster::LoadedMember& load : loads) {
    const double share_bytes = all_bytes / static_cast<double>(loads.size());
    load.least_fill = load.most_fill = load.share_bytes / share_bytes;
    load.share_bytes = share_bytes;
  }
  return median_us([&] { cluster::choose_exchanges(layout, partitions, loads, cluster::ExchangeGoal::begin); });
}

}  // namespace

Plans measure_plans(std::size_t nodes, std::uint32_t partitions) {
  const ClusterMap map = make_map(nodes, partitions);
  const std::size_t copies = map.settings.replicas;
  const Layout now = holdings(map);
  const NodeRecord another = make_node(nodes, NodeState::active);
  auto with_another = members(map);
  with_another.push_back({another.id, another.zone});
  auto without_one = members(map);
  without_one.erase(without_one.begin() + static_cast<std::ptrdiff_t>(nodes / 2));

  Plans plans;
  Layout planned;
  const std::string bytes = encode(map);
  plans.map_bytes = bytes.size();
  plans.encode = median_us([&] { static_cast<void>(encode(map)); });
  plans.decode = median_us([&] {
    if (!decode_cluster_map(bytes)) throw std::runtime_error("the map cannot be read");
  });
  plans.join = median_us([&] { planned = cluster::plan_layout(now, with_another, {}, copies); });
  plans.copies_for_join = new_holders(now, planned);
  plans.leave = median_us([&] { planned = cluster::plan_layout(now, without_one, {}, copies); });
  plans.copies_for_leave = new_holders(now, planned);
  plans.exchanges = measure_exchanges(map);
  plans.share = partitions * copies / (nodes + 1);
  return plans;
}

ZonePlans measure_zone_plans(std::size_t nodes, std::uint32_t partitions, std::size_t in_first_zone) {
  const ClusterMap map = make_map(nodes + 1, partitions);
  const std::size_t copies = map.settings.replicas;
  std::vector<ZonedMember> all;
  for (const NodeRecord& node : map.nodes)
    all.push_back({node.id, all.size() < in_first_zone ? std::string_view("first") : node.name});
  const Layout now = cluster::plan_layout(holdings(map), {all.begin(), all.end() - 1}, {}, copies);
  const std::vector survivors(all.begin() + static_cast<std::ptrdiff_t>(in_first_zone), all.end() - 1);
  return {.join = median_us([&] { cluster::plan_layout(now, all, {}, copies); }),
          .loss = median_us([&] { cluster::plan_layout(now, survivors, {}, copies); })};
}

}  // namespace dht::growth
