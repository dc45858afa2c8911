// PrefixBuffer: the recent changes of one prefix, as its PollGroup has brought them. All watchers of the prefix on this
// node read from this buffer, so the primaries see only one of them.
//
// The items of the buffer are numbered from 0 on. Those of one partition are in the order of their stamps, without a
// gap.
//
// Thread rule: the strand.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ring_queue.h"
#include "node/watch/poll_group.h"
#include "wire/watch.h"

namespace dht::node {

/// The memory of all buffers of a node. Above the limit, those that have more than their share drop items.
struct BufferBudget {
  std::uint64_t limit_bytes = 0;
  std::uint64_t share_bytes = 0;
  std::uint64_t used_bytes = 0;
};

class PrefixBuffer {
 public:
  enum class State : std::uint8_t { opening, following, gone, too_many_feeds };
  using Progress = PollGroup::Progress;
  struct Item {
    PartitionId partition = 0;  ///< counted from `first_partition`
    wire::JournalRecord record{};
    Progress before{};  ///< of the earlier items
  };

  /// `on_news` is called after new items, a new state and the end of a refresh. It must not destroy a buffer.
  PrefixBuffer(std::shared_ptr<PollGroup> group, std::string prefix, std::uint64_t random, BufferBudget& budget,
               Function<void()> on_news);
  ~PrefixBuffer();
  PrefixBuffer(const PrefixBuffer&) = delete;
  PrefixBuffer& operator=(const PrefixBuffer&) = delete;

  /// Drops the oldest items until the budget allows the rest.
  void trim();

  const std::string& prefix() const noexcept { return prefix_; }
  State state() const noexcept { return state_; }
  const PollGroup::Range& range() const noexcept { return group_->range(); }
  /// Random, and not zero.
  std::uint64_t id() const noexcept { return id_; }
  /// Zero while the partition's feed is not open.
  std::uint64_t feed_of(PartitionId partition) const noexcept { return feeds_[partition]; }

  // Only in the state `following`.

  /// See wire::WatchCursor.
  std::uint64_t lineage() const noexcept { return lineage_ & wire::kLineageMask; }
  std::uint64_t begin() const noexcept { return begin_; }
  std::uint64_t end() const noexcept { return begin_ + items_.size(); }
  const Item& item(std::uint64_t number) const noexcept { return items_[number - begin_]; }
  /// That of the items before `number`. Nullopt if the buffer was still opening then.
  std::optional<Progress> progress_at(std::uint64_t number);
  /// True if the buffer has every change above `stamp` that the polls have brought.
  bool reaches_back_to(ChangeStamp stamp) const noexcept { return stamp >= missing_up_to_; }
  /// See PollGroup.
  std::uint64_t refresh() { return group_->refresh(member_); }
  std::uint64_t refreshes() const noexcept { return group_->refreshes(); }

  // For the PollGroup.

  /// The buffer gets the partition's changes after `cursor`. Returns true if this was the last partition.
  bool open(PartitionId partition, std::uint64_t feed, ChangeStamp cursor);
  void add(PartitionId partition, wire::JournalRecord record, const Progress& before);
  /// Leaves the group.
  void stop(State state);
  void tell_news() { on_news_(); }

 private:
  const std::shared_ptr<PollGroup> group_;
  const std::string prefix_;
  const std::uint64_t id_;
  BufferBudget& budget_;
  Function<void()> on_news_;
  State state_ = State::opening;
  std::vector<std::uint64_t> feeds_;
  PartitionId unopened_;
  std::uint64_t lineage_ = 0;

  base::RingQueue<Item> items_;
  std::uint64_t begin_ = 0;
  std::uint64_t opened_at_item_ = 0;
  std::uint64_t bytes_ = 0;
  ChangeStamp missing_up_to_{};
  const PollGroup::MemberId member_ = group_->add(*this);
};

}  // namespace dht::node
