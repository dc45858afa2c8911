// FeedTable: the feeds of one Journal and, at a primary, the groups that poll them. Pure logic. Nothing that a write or
// an idle partition does takes time for each feed. Wherever a prefix names a feed, it is a FeedName.
//
// A feed is *idle* when no node needs it any more. It stays open only so that a watch can resume.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/changes.h>
#include <dht/scheduler.h>

#include "model/feed_name.h"
#include "wire/journal.h"

namespace dht::replica {

/// A feed is closed when it has been idle for this time, and a record is dropped at this age.
inline constexpr std::chrono::milliseconds kJournalRetention = std::chrono::minutes(5);
/// The memory for the feeds of one copy of a partition.
inline constexpr std::size_t kMostFeedBytes = std::size_t{384} * 1024;

/// A backup watches the empty prefix. No limit on prefixes refuses that one, so other watches cannot prevent a backup.
inline bool has_reserved_place(std::string_view name) noexcept { return base::FeedName::of(name).prefix.empty(); }
constexpr std::size_t bytes_of_feed(std::string_view prefix) noexcept { return 128 + prefix.size(); }

class FeedTable {
 public:
  struct Feed {
    std::uint64_t id = 0;
    ChangeStamp opened{};  ///< as in wire::Feed
    ChangeStamp horizon{};
    ChangeStamp newest{};  ///< of its last change; at least the horizon
    Instant idle_from = kUnknown;
  };
  using Feeds = std::map<std::string, Feed, std::less<>>;

  class Group {
   public:
    bool has(std::uint64_t feed) const noexcept;

    std::uint64_t digest = 0;  ///< see wire::GroupPoll
    ChangeStamp horizon{};     ///< the journal has all changes of the group above this stamp
    ChangeStamp newest{};      ///< at least that of each of its feeds
    Instant polled_at{};

   private:
    friend class FeedTable;
    struct Member {
      std::uint64_t id = 0;
      Feed* feed = nullptr;  ///< stays open while it is in a group
    };

    std::vector<Member> members_;  ///< sorted by id
  };

  bool empty() const noexcept { return feeds_.empty(); }
  std::size_t bytes() const noexcept { return bytes_; }
  const Feeds& all() const noexcept { return feeds_; }
  /// Null unless the prefix has a feed with this id.
  const Feed* find(std::string_view prefix, std::uint64_t id) const noexcept;
  bool covers(std::string_view key) const noexcept;
  bool has_values_of(std::string_view key) const noexcept;
  bool covers(std::string_view key, const Group& group) const noexcept;

  void note_added(const wire::JournalRecord& record) noexcept;
  void note_dropped(const wire::JournalRecord& record) noexcept;
  void clear() noexcept;

  // At the primary.

  /// Drops the groups, and forgets when the feeds were polled.
  void begin_term() noexcept;
  /// Opens the feed unless it is open. Returns its id, or zero if there is no room.
  std::uint64_t open(std::string_view prefix, std::uint64_t new_id, ChangeStamp stamp, Instant now);
  void note_poll(std::string_view prefix, std::uint64_t id, Instant now) noexcept;
  /// Drops the abandoned groups, and closes the feeds that have been idle for `kJournalRetention`.
  void close_idle(Instant now);
  /// If the feeds take more than `most_bytes`, closes idle ones until they take somewhat less.
  void shrink_to(std::size_t most_bytes, Instant now);
  /// Exact only directly after feeds were closed; later it may be false although it should be true.
  bool are_all_in_groups() const noexcept { return earliest_idle_from_ == kInGroup; }
  bool has_unsent() const noexcept { return !unsent_.empty(); }
  /// The prefixes whose feeds were opened or closed since the last call.
  std::vector<std::string> take_unsent() noexcept { return std::exchange(unsent_, {}); }

  /// An unknown group is empty.
  const Group& group(std::uint64_t id) const noexcept;
  void note_group_poll(std::uint64_t group, Instant now) noexcept;
  /// The prefix must have a feed.
  void join(std::uint64_t group, std::string_view prefix, Instant now);
  void leave(std::uint64_t group, std::uint64_t feed, Instant now);
  void drop_group(std::uint64_t group, Instant now);

  // At a follower.

  /// Keeps the feeds that `state` has, too, adopts its other ones, and drops the rest unless it is a delta.
  void follow(const wire::JournalState& state);

 private:
  /// Until this copy has been the primary for a moment.
  static constexpr Instant kUnknown{Duration::min()};
  static constexpr Instant kInGroup{Duration::max()};

  void erase(Feeds::iterator feed) noexcept;
  bool make_room(std::size_t bytes, Instant now);
  /// Closes feeds that have been idle for `idle_time`, the longest idle first, until the others take `kept_bytes`.
  void close_longest_idle(Duration idle_time, std::size_t kept_bytes, Instant now);
  void release(Feed& feed, Instant now) noexcept;
  void raise(const wire::JournalRecord& record, ChangeStamp Feed::*of_feed, ChangeStamp Group::*of_group) noexcept;

  Feeds feeds_;
  std::size_t bytes_ = 0;
  std::vector<std::string> unsent_;
  std::map<std::uint64_t, Group> groups_;
  Instant earliest_idle_from_ = kUnknown;  ///< no feed has an earlier time
};

}  // namespace dht::replica
