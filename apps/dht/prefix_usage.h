// PrefixUsage: adds up entries and bytes by prefix, in limited memory.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dht_tool {

class PrefixUsage {
 public:
  struct Sum {
    std::uint64_t entries = 0;
    std::uint64_t bytes = 0;
  };
  struct Row {
    unsigned database = 0;
    std::string_view prefix;
    Sum sum;
    std::string_view example;
  };

  /// If a new prefix does not fit, its entries count only for the total. So each row is exact. A row keeps the
  /// `example` of its first entry.
  void add(unsigned database, std::string_view prefix, std::uint64_t bytes, std::string_view example = {}) {
    ++total_.entries;
    total_.bytes += bytes;
    std::pair name(database, std::string(prefix));
    if (used_bytes_ >= kMostBytes && !sums_.contains(name)) {
      has_dropped_prefixes_ = true;
      return;
    }
    Sum& sum = sums_.try_emplace(std::move(name), Sum{}, example).first->second.first;
    if (sum.entries++ == 0) used_bytes_ += kBytesPerRow + prefix.size() + example.size();
    sum.bytes += bytes;
  }

  /// The rows with the most bytes, the largest first. They are valid as long as this object.
  std::vector<Row> largest(std::size_t count) const {
    std::vector<Row> rows;
    rows.reserve(sums_.size());
    for (const auto& [name, row] : sums_)
      rows.push_back({name.first, name.second, row.first, row.second});
    std::ranges::stable_sort(rows, std::greater<>(), [](const Row& row) { return row.sum.bytes; });
    rows.resize(std::min(count, rows.size()));
    return rows;
  }
  Sum total() const noexcept { return total_; }
  bool has_dropped_prefixes() const noexcept { return has_dropped_prefixes_; }

 private:
  static constexpr std::size_t kMostBytes = std::size_t{64} << 20U;
  static constexpr std::size_t kBytesPerRow = 192;

  std::map<std::pair<unsigned, std::string>, std::pair<Sum, std::string>> sums_;
  Sum total_;
  std::size_t used_bytes_ = 0;
  bool has_dropped_prefixes_ = false;
};

}  // namespace dht_tool
