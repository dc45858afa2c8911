// RecordIndex: a hash table from the id of a write record to the number of the block that holds the record.
//
// A cell has only 8 bits of the id's hash and 24 bits of the block's number, so the caller must search the block.
//
// Thread rule: that of its WriteRecords.
#pragma once

#include <cstdint>
#include <vector>

#include "base/hash.h"

namespace dht::replica {

class RecordIndex {
 public:
  /// The numbers of blocks are kept modulo this value.
  static constexpr std::uint32_t kBlockNumbers = std::uint32_t{1} << 24U;

  /// Leaves room for a quarter more records.
  static constexpr std::uint64_t bytes_for(std::uint64_t records) noexcept { return (records + 1) * 6; }

  /// Senders choose the ids, so they must not know `seed`.
  RecordIndex(std::uint64_t records, std::uint64_t seed) : cells_(bytes_for(records) / sizeof(Cell)), seed_(seed) {}

  std::uint64_t bytes() const noexcept { return cells_.size() * sizeof(Cell); }
  bool has_room_for(std::uint64_t records) const noexcept { return (size_ + records) * 6 <= cells_.size() * 5; }

  /// Does nothing if all cells for `id` are taken. `for_each_block` then returns false.
  void add(std::uint64_t id, std::uint64_t block) {
    probe(id, [&](Cell& cell, Cell tag) {
      if (cell != 0) return false;
      cell = tag | static_cast<Cell>(block % kBlockNumbers);
      return true;
    });
    ++size_;
  }

  /// Calls `visit` with each block that may hold `id`, until it returns true. Returns false if a block may be missing.
  bool for_each_block(std::uint64_t id, auto visit) {
    return probe(id, [&](Cell cell, Cell tag) {
      return cell == 0 || (cell / kBlockNumbers == tag / kBlockNumbers && visit(cell % kBlockNumbers));
    });
  }

 private:
  using Cell = std::uint32_t;  ///< zero if empty

  /// Bounds the work for a sender that repeats one id. Other ids exceed it with a chance below 10^-10.
  static constexpr int kMostProbes = 128;

  bool probe(std::uint64_t id, auto is_last) {
    std::uint64_t state = id ^ seed_;
    state = base::split_mix(state);
    const Cell tag = static_cast<Cell>(state % 255 + 1) * kBlockNumbers;
    for (int probes = 0; probes < kMostProbes; ++probes) {
      if (is_last(cells_[base::split_mix(state) % cells_.size()], tag)) return true;
    }
    return false;
  }

  std::vector<Cell> cells_;
  const std::uint64_t seed_;
  std::uint64_t size_ = 0;
};

}  // namespace dht::replica
