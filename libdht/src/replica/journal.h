// Journal: the recent changes of one copy of a partition, for the prefixes that are watched. Such a prefix is a *feed*.
// Pure logic, and only in memory. The design is in libdht/doc/internals/watches.md.
//
// What must hold:
//   - Stamps grow along the partition's history, also across takeovers: a new primary begins with the revision of a
//     newer map. After a poll has been told a stamp, no change gets that stamp or a lower one.
//   - While a copy has a feed, it has each of the feed's changes above the horizon. So a follower drops a feed that its
//     primary lacks, before it applies a change that the primary has not recorded.
//
// Thread rule: guarded by the replica's lock. The budget is shared by all threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include <dht/changes.h>
#include <dht/scheduler.h>

#include "base/ring_queue.h"
#include "replica/feed_table.h"
#include "wire/journal.h"

namespace dht::replica {

/// The memory of all journals of a node.
struct JournalBudget {
  std::uint64_t limit_bytes = 0;
  std::uint64_t share_bytes = 0;  ///< a journal within this size keeps its records even if the limit is reached
  /// Above this limit for all feeds, the journals close their idle feeds down to `feed_share_bytes`.
  std::uint64_t feed_limit_bytes = UINT64_MAX;
  std::uint64_t feed_share_bytes = 0;
  std::atomic<std::uint64_t> used_bytes = 0;  ///< by records
  std::atomic<std::uint64_t> feed_bytes = 0;

  /// The owner should then drop the oldest records of all journals, so that busy partitions have room.
  bool is_tight() const noexcept { return used_bytes.load(std::memory_order_relaxed) > limit_bytes / 4 * 3; }
};

/// The time of a takeover or a poll.
struct JournalTime {
  Revision revision = 0;  ///< of a map in which this node is the primary
  std::uint64_t cluster_ms = 0;
  Instant at{};
};

class Journal {
 public:
  /// A null `budget` means no limit.
  Journal(JournalBudget* budget, std::uint64_t scan_seed) noexcept : budget_(budget), scan_seed_(scan_seed) {}
  ~Journal() { clear(); }
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  bool has_feeds() const noexcept { return !feeds_.empty(); }

  // At the primary.

  /// Drops all feeds if the partition's floor has changed, because entries may have been lost without an erase.
  void begin_term(Version floor) noexcept;
  /// Returns a stamp between the changes so far and all later ones. It is close to the cluster time, so that the
  /// stamps of different partitions are close, too.
  ChangeStamp advance(const JournalTime& time) noexcept;
  /// Returns the id of the feed, which is `new_id` if the feed was not open. Returns zero if there are too many feeds.
  std::uint64_t open(std::string_view prefix, std::uint64_t new_id, Instant now);
  /// Call it for each poll, to keep its feed open. Returns false if the answer is *gone*.
  bool admit(const wire::PollRequest& request, Instant now) noexcept;
  /// Answers a poll that was admitted, with the records of the keys before `request.position`.
  wire::PollAnswer read(const wire::PollRequest& request) const;
  void note_group_poll(std::uint64_t group, Instant now) noexcept { feeds_.note_group_poll(group, now); }
  /// Answers a poll that changes no members.
  wire::PollAnswer read(const wire::GroupPoll& request) const;
  bool has_news(const wire::GroupPoll& request) const noexcept {
    return feeds_.group(request.group).newest > request.after;
  }
  /// True if a present or added member of the group watches the key.
  bool covers(const wire::GroupPoll& request, std::string_view key) const noexcept;
  /// Answers a poll that changes the members. New feeds get their ids from `random`.
  wire::PollAnswer change_group(const wire::GroupPoll& request, std::uint64_t random, Instant now);
  /// Returns true if it has closed the last feeds that no group polls.
  bool close_idle_feeds(Instant now);
  /// True until `take_unsent_feeds`: the followers do not know the present feeds.
  bool has_unsent_feeds() const noexcept { return feeds_.has_unsent(); }
  std::optional<wire::JournalState> take_unsent_feeds();
  /// Records the changes, and returns their mark. Returns an empty mark if no feed covers them.
  wire::JournalMark record(const wire::Changes& changes, ChangeCause cause);
  bool covers(std::span<const StorageChange> changes) const noexcept;
  bool covers(std::string_view key) const noexcept { return feeds_.covers(key); }
  /// True if a feed of values covers the key.
  bool has_values_of(std::string_view key) const noexcept { return feeds_.has_values_of(key); }
  /// The feeds, and the newest records up to `record_bytes`, with horizons to match. Nullopt if there is no feed.
  /// Ignores the last `resent` records, which the follower gets with their changes.
  std::optional<wire::JournalState> state(std::size_t record_bytes, std::size_t resent = 0) const;

  // At a follower.

  /// Keeps the feeds that `state` has, too, and adopts the others. Nullopt drops all feeds.
  void follow(const std::optional<wire::JournalState>& state);
  void add(wire::JournalRecord record);
  void clear() noexcept;

  // In any role.

  /// The cluster time of the oldest record, about. Nullopt if the journal is within its share of the budget.
  std::optional<std::uint64_t> oldest_surplus_ms() const noexcept;
  /// Drops the records from before `cluster_ms`. With `keeps_share`, stops at the journal's share of the budget.
  void drop_before(std::uint64_t cluster_ms, bool keeps_share);

 private:
  bool is_gone(ChangeStamp after, ChangeStamp horizon) const noexcept { return after < horizon || after > last_; }
  bool is_gone(const wire::PollRequest& request, const FeedTable::Feed* feed) const noexcept;
  /// Adds the records after the stamp, with the keys that are wanted.
  void add_records(ChangeStamp after, std::size_t page_bytes, const auto& is_wanted, wire::PollAnswer& answer) const;
  wire::PollAnswer read_group(const wire::GroupPoll& request) const;
  /// The feed for a follower that lacks the first `lacking` records.
  wire::Feed sent_form(const FeedTable::Feeds::value_type& feed, std::size_t lacking) const;
  void keep_feeds_within_budget(Instant now);
  /// Call it after feeds were opened or closed.
  void note_feeds() noexcept;
  bool is_over_share() const noexcept { return budget_ != nullptr && bytes_ > budget_->share_bytes; }
  void drop_oldest() noexcept;

  FeedTable feeds_;
  std::uint64_t counted_feed_bytes_ = 0;  ///< in `JournalBudget::feed_bytes`
  JournalBudget* const budget_;
  const std::uint64_t scan_seed_;
  Version floor_ = 0;
  ChangeStamp last_{};
  base::RingQueue<wire::JournalRecord> records_;  ///< in the order of their stamps
  std::uint64_t bytes_ = 0;
};

/// The memory that a record takes, about.
std::size_t bytes_of(const wire::JournalRecord& record) noexcept;
bool has_key_with(std::string_view prefix, const wire::Changes& changes) noexcept;

}  // namespace dht::replica
