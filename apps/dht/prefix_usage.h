// PrefixUsage: adds up entries and bytes by prefix, and finds the largest prefixes in limited memory.
//
// This is the weighted Misra-Gries summary, with a purge at the median. All sums are exact until the memory is full.
// Then the lighter half of the rows is dropped, and `max_error_bytes` grows. What holds for any order of the entries:
//   - A row lacks at most `max_error_bytes`, and a prefix without a row has at most so many.
//   - If the memory holds k rows, `max_error_bytes` is at most 2/k of all bytes.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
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

  /// The memory of a row, without its prefix and example.
  static constexpr std::size_t kBytesPerRow = 192;

  explicit PrefixUsage(std::size_t memory_bytes) noexcept : memory_bytes_(memory_bytes) {}

  /// A row keeps the `example` of its first entry.
  void add(unsigned database, std::string_view prefix, std::uint64_t bytes, std::string_view example = {});

  /// The rows with the most bytes, the largest first. They are valid until the next `add`.
  std::vector<Row> largest(std::size_t count) const;
  /// Always exact.
  Sum total() const noexcept { return total_; }
  bool has_dropped_prefixes() const noexcept { return has_dropped_prefixes_; }
  std::uint64_t max_error_bytes() const noexcept { return max_error_bytes_; }

 private:
  struct Counter {
    std::uint64_t upper_bound() const noexcept { return sum.bytes + max_missed_bytes; }

    Sum sum;                             ///< since the row was added
    std::uint64_t max_missed_bytes = 0;  ///< before that
    std::string example;
  };
  using Counters = std::map<std::pair<unsigned, std::string>, Counter>;

  static std::size_t memory_of(const Counters::value_type& row) noexcept;
  void drop_lighter_half();

  std::size_t memory_bytes_;
  Counters counters_;
  Sum total_;
  std::size_t used_bytes_ = 0;
  std::uint64_t max_error_bytes_ = 0;
  bool has_dropped_prefixes_ = false;
};

}  // namespace dht_tool
