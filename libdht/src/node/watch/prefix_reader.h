// PrefixReader: keeps one poll waiting at each partition that a prefix can be in, and buffers the changes that they
// bring. All watchers of the prefix on this node read from this buffer, so the primaries see only one of them.
//
// The items of the buffer are numbered from 0 on. Those of one partition are in the order of their stamps, without a
// gap.
//
// Thread rule: the strand.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/ring_queue.h"
#include "node/watch/watch_parts.h"
#include "wire/watch.h"

namespace dht::node {

class PrefixReader final : public std::enable_shared_from_this<PrefixReader> {
 public:
  enum class State : std::uint8_t { opening, following, gone, too_many_feeds };

  /// What is known about the items before a place in the buffer.
  struct Progress {
    ChangeStamp low_water{};  ///< they have all changes up to this stamp
    Instant confirmed_at{};   ///< and all that were acknowledged before this time
  };
  struct Item {
    PartitionId partition = 0;  ///< counted from `first_partition`
    wire::JournalRecord record{};
    Progress before{};
  };
  struct Range {
    ClusterId cluster{};
    PartitionId first_partition = 0;
    PartitionId partitions = 0;
  };

  /// `on_news` is called after new items, a new state and the end of a refresh. `buffer_bytes` may change at any time.
  PrefixReader(const WatchParts& parts, std::string prefix, Range range, const std::uint64_t& buffer_bytes,
               Function<void()> on_news);
  void start();
  /// Drops the oldest items until the buffer fits into `buffer_bytes`.
  void trim();

  State state() const noexcept { return state_; }
  const Range& range() const noexcept { return range_; }
  /// Random, and not zero.
  std::uint64_t id() const noexcept { return id_; }

  // Only in the state `following`.

  /// See wire::WatchCursor.
  std::uint64_t lineage() const noexcept { return lineage_ & wire::kLineageMask; }
  std::uint64_t feed_of(PartitionId partition) const noexcept { return partitions_[partition].feed; }
  std::uint64_t begin() const noexcept { return begin_; }
  std::uint64_t end() const noexcept { return begin_ + items_.size(); }
  const Item& item(std::uint64_t number) const noexcept { return items_[number - begin_]; }
  Progress progress_at(std::uint64_t number);
  /// True if the buffer has every change above `stamp` that the polls have brought.
  bool reaches_back_to(ChangeStamp stamp) const noexcept { return stamp >= missing_up_to_; }
  /// Asks all primaries for their changes so far. These are in the buffer when `refreshes()` has reached the result.
  std::uint64_t refresh();
  std::uint64_t refreshes() const noexcept { return refreshes_; }

 private:
  enum class Purpose : std::uint8_t { follow, refresh };
  struct Partition {
    std::uint64_t feed = 0;
    ChangeStamp cursor{};
    Instant confirmed_at{};
  };
  struct FailedPoll {
    PartitionId partition = 0;
    Purpose purpose{};
  };

  void poll(PartitionId partition, Purpose purpose, bool is_behind = false);
  void poll_later(FailedPoll failed);
  void on_answer(PartitionId partition, Purpose purpose, wire::PollAnswer answer);
  void on_opened(PartitionId partition, const wire::PollAnswer& answer);
  void add(PartitionId partition, wire::JournalRecord record);
  void begin_refresh();
  void end_refresh();
  void update_progress(bool must_be_exact);

  const WatchParts& parts_;
  const std::string prefix_;
  const Range range_;
  const std::uint64_t& buffer_bytes_;
  Function<void()> on_news_;
  const std::uint64_t id_ = parts_.strand.random() | 1U;

  State state_ = State::opening;
  std::vector<Partition> partitions_;
  PartitionId unopened_;
  std::uint64_t lineage_ = 0;
  std::vector<FailedPoll> failed_;
  std::unique_ptr<Scheduler::Timer> retry_timer_;

  base::RingQueue<Item> items_;
  std::uint64_t begin_ = 0;
  std::uint64_t bytes_ = 0;
  ChangeStamp missing_up_to_{};
  Progress progress_{};
  Instant next_progress_at_{};

  std::uint64_t refreshes_ = 0;
  PartitionId unrefreshed_ = 0;  ///< zero if no refresh is in flight
  bool wants_next_refresh_ = false;
};

}  // namespace dht::node
