// Listing: one page of a listing of the whole table. It says which partitions to ask, takes their answers in order, and
// turns the place at which it ends into a cursor. Pure logic.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <dht/cluster_map.h>

#include "node/partition_window.h"
#include "request/list.h"

namespace dht::node {

/// A TableCursor has this many bits of a position.
inline constexpr unsigned kCursorPositionBits = 27;

class Listing {
 public:
  /// Nullopt if no listing has given the cursor. A cursor of another cluster means the beginning. If the prefix can be
  /// in `only` one partition, no other is asked.
  static std::optional<Listing> begin(const ClusterMap& map, TableCursor from, const ListOptions& options,
                                      std::optional<PartitionId> only);

  struct Question {
    PartitionId partition = 0;
    request::ListPartition request{};  ///< borrows the prefix
  };
  struct Outcome {
    std::error_code error{};
    TablePage page{};
  };

  /// True if there is no partition to ask.
  bool is_empty() const noexcept { return partition_ >= end_; }
  /// The partitions that are left: from the first up to, but without, the second.
  std::pair<PartitionId, PartitionId> partitions() const noexcept { return {partition_, end_}; }
  /// True if it asks only for the numbers of all entries.
  bool counts_all() const noexcept { return whole_.only_counts && prefix_.empty(); }
  /// Nullopt if answers must come first. At most `widest` questions are open.
  std::optional<Question> ask_next(std::size_t widest);
  void put(PartitionId partition, std::error_code error, request::PartitionPage part);
  /// Takes the answers that have come. Returns the page if it is complete, or if it `is_late` for further questions.
  std::optional<Outcome> take_answers(bool is_late);

 private:
  struct Answer {
    std::error_code error{};
    request::PartitionPage part{};
  };

  bool fits(const request::PartitionPage& part) const noexcept;
  double filled() const noexcept;
  Outcome finish();

  std::uint64_t mark_ = 0;  ///< a few bits that tell two clusters apart; their entries have different positions
  PartitionId partition_ = 0;
  PartitionId end_ = 0;  ///< the first partition that is not listed
  std::string prefix_;
  request::ListPartition whole_;  ///< has the position, and the limits of the whole page
  PartitionWindow<Answer> window_;
  bool is_first_exact_ = true;  ///< the first partition was asked for exactly what the page lacks
  std::size_t bytes_ = 0;
  TablePage page_;
};

}  // namespace dht::node
