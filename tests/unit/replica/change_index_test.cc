// ChangeIndex, held against a plain list of all changes.

#include "replica/change_index.h"

#include <algorithm>
#include <cstddef>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::replica {
namespace {

std::vector<StorageChange> erases_of(const std::vector<std::string>& keys) {
  std::vector<StorageChange> erases;
  erases.reserve(keys.size());
  for (const std::string& key : keys)
    erases.push_back({.kind = StorageChange::Kind::erase, .key = key});
  return erases;
}

TEST_CASE("the ranges of the last changes contain exactly their keys, as far as the index reaches back") {
  constexpr std::size_t kMaxKeys = 16;
  constexpr std::uint64_t kScanSeed = 99;
  std::mt19937_64 random(1);
  ChangeIndex index(kMaxKeys, kScanSeed);
  std::vector<std::vector<std::string>> changes;
  for (int step = 0; step < 300; ++step) {
    std::vector<std::string>& keys = changes.emplace_back(random() % 20 == 0 ? kMaxKeys + 1 : random() % 4);
    std::ranges::generate(keys, [&] { return std::to_string(random() % 30); });
    index.add(erases_of(keys));

    std::set<ScanCursor> positions;
    std::size_t items = 0;
    for (std::size_t count = 1; count <= changes.size() && items <= kMaxKeys; ++count) {
      const std::vector<std::string>& change = changes[changes.size() - count];
      items += std::max<std::size_t>(change.size(), 1);
      if (change.empty()) positions.insert(0);
      for (const std::string& key : change)
        positions.insert(scan_position(kScanSeed, key));
      const auto ranges = index.ranges_of_last(count);
      REQUIRE(ranges.has_value() == (items <= kMaxKeys));
      const auto is_in = [](ScanCursor at, wire::ScanRange range) { return range.from <= at && at < range.to; };
      if (ranges) REQUIRE(std::ranges::equal(positions, *ranges, is_in));
    }
  }
}

TEST_CASE("an index knows no change from before it was cleared") {
  ChangeIndex index(16);
  index.add(erases_of({"a"}));
  index.clear();
  index.add(erases_of({"b"}));
  CHECK(index.ranges_of_last(1));
  CHECK_FALSE(index.ranges_of_last(2));
}

}  // namespace
}  // namespace dht::replica
