// The sums of `dht du`, with more prefixes than its memory holds.
#include "prefix_usage.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

namespace dht_tool::prefix_usage_test {
namespace {

constexpr std::size_t kRows = 100;
constexpr std::size_t kMemoryBytes = kRows * (PrefixUsage::kBytesPerRow + 8);

TEST_CASE("du: a heavy prefix that comes after many small ones is the first row") {
  PrefixUsage usage(kMemoryBytes);
  for (int i = 0; i < 5000; ++i)
    usage.add(0, std::to_string(i), 20);
  for (int i = 0; i < 100; ++i)
    usage.add(0, "tenant", 9000);
  const PrefixUsage::Row first = usage.largest(1).at(0);
  CHECK(first.prefix == "tenant");
  CHECK(first.sum.bytes == 900'000);
  CHECK(usage.total().bytes == 1'000'000);
  CHECK(usage.has_dropped_prefixes());
}

TEST_CASE("du: the error is within its bound in any order") {
  std::vector<std::pair<std::string, std::uint64_t>> entries;
  std::mt19937 random(1);
  // The entries of the large prefixes are no larger than the others.
  for (int i = 0; i < 20'000; ++i) {
    const std::string prefix = i % 4 == 0 ? "t" + std::to_string(random() % 5) : std::to_string(random() % 8000);
    entries.emplace_back(prefix, 1 + (random() % 100));
  }
  SUBCASE("mixed") {}
  SUBCASE("the large prefixes come last") { std::ranges::sort(entries); }
  SUBCASE("the large prefixes come first") { std::ranges::sort(entries.rbegin(), entries.rend()); }
  PrefixUsage usage(kMemoryBytes);
  std::map<std::string, std::uint64_t> uncounted;
  for (const auto& [prefix, bytes] : entries) {
    usage.add(0, prefix, bytes);
    uncounted[prefix] += bytes;
  }
  const std::vector<PrefixUsage::Row> rows = usage.largest(SIZE_MAX);
  CHECK(rows.size() <= kMemoryBytes / PrefixUsage::kBytesPerRow);
  CHECK(rows.at(4).prefix.starts_with('t'));
  for (const PrefixUsage::Row& row : rows)
    uncounted.at(std::string(row.prefix)) -= row.sum.bytes;  // wraps around if the row counts too much
  CHECK(std::ranges::all_of(uncounted, [&](const auto& one) { return one.second <= usage.max_error_bytes(); }));
  CHECK(usage.max_error_bytes() <= 2 * usage.total().bytes / kRows);
}

TEST_CASE("du: all sums are exact while the prefixes fit") {
  PrefixUsage usage(kMemoryBytes);
  for (std::size_t i = 0; i < 3 * kRows; ++i)
    usage.add(0, std::to_string(i % kRows), 10);
  CHECK(usage.largest(kRows).at(kRows - 1).sum.bytes == 30);
  CHECK(usage.max_error_bytes() == 0);
  CHECK_FALSE(usage.has_dropped_prefixes());
}

}  // namespace
}  // namespace dht_tool::prefix_usage_test
