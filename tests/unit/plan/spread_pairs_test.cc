#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/plan.h>

namespace dht::pairs {
namespace {

/// Returns the most partitions of which two members have both copies, after `added` members have joined together.
int most_shared(std::size_t first, std::size_t added) {
  std::vector<std::string> zones;
  std::vector<ZonedMember> members;
  zones.reserve(first + added);
  std::vector<PartitionHolders> layout(1024, {.primary = NodeId{1}});
  for (std::size_t i = 1; i <= first + added; ++i) {
    members.push_back({NodeId{i}, zones.emplace_back(std::to_string(i))});
    if (i <= first || i == first + added) layout = plan_layout(layout, members, 2);
  }
  std::map<std::pair<NodeId, NodeId>, int> shared;
  int most = 0;
  for (const PartitionHolders& holders : layout)
    most = std::max(most, ++shared[std::minmax(holders.primary, holders.backups.at(0))]);
  return most;
}

TEST_CASE("members that join together share about as many partitions as others") {
  CHECK(most_shared(3, 2) <= 1024 / 10 * 11 / 10);
  CHECK(most_shared(3, 3) <= 1024 / 15 * 12 / 10);
  CHECK(most_shared(10, 2) <= 1024 / 66 * 3 / 2);
}

}  // namespace
}  // namespace dht::pairs
