#include "prefix_usage.h"

#include <algorithm>
#include <functional>
#include <iterator>

namespace dht_tool {

void PrefixUsage::add(unsigned database, std::string_view prefix, std::uint64_t bytes, std::string_view example) {
  ++total_.entries;
  total_.bytes += bytes;
  const auto [row, is_new] = counters_.try_emplace({database, std::string(prefix)});
  Counter& counter = row->second;
  ++counter.sum.entries;
  counter.sum.bytes += bytes;
  if (!is_new) return;
  counter.max_missed_bytes = max_error_bytes_;
  counter.example = example;
  used_bytes_ += memory_of(*row);
  while (used_bytes_ > memory_bytes_)
    drop_lighter_half();
}

std::size_t PrefixUsage::memory_of(const Counters::value_type& row) noexcept {
  return kBytesPerRow + row.first.second.size() + row.second.example.size();
}

void PrefixUsage::drop_lighter_half() {
  std::vector<std::uint64_t> bounds;
  bounds.reserve(counters_.size());
  for (const auto& [name, counter] : counters_)
    bounds.push_back(counter.upper_bound());
  const auto median = bounds.begin() + (std::ssize(bounds) - 1) / 2;
  std::ranges::nth_element(bounds, median);
  max_error_bytes_ = *median;
  has_dropped_prefixes_ = true;
  std::erase_if(counters_, [this](const auto& row) { return row.second.upper_bound() <= max_error_bytes_; });
  used_bytes_ = 0;
  for (const auto& row : counters_)
    used_bytes_ += memory_of(row);
}

std::vector<PrefixUsage::Row> PrefixUsage::largest(std::size_t count) const {
  std::vector<Row> rows;
  rows.reserve(counters_.size());
  for (const auto& [name, counter] : counters_)
    rows.push_back({name.first, name.second, counter.sum, counter.example});
  std::ranges::stable_sort(rows, std::greater<>(), [](const Row& row) { return row.sum.bytes; });
  rows.resize(std::min(count, rows.size()));
  return rows;
}

}  // namespace dht_tool
