#include "replica/feed_table.h"

#include <algorithm>

#include "base/no_destructor.h"

namespace dht::replica {
namespace {

/// After this time without a poll, a group ends, and a feed outside of all groups is idle.
constexpr Duration kAbandonedAfter = std::chrono::seconds(15);

}  // namespace

bool FeedTable::Group::has(std::uint64_t feed) const noexcept {
  return std::ranges::binary_search(members_, feed, {}, &Member::id);
}

const FeedTable::Feed* FeedTable::find(std::string_view prefix, std::uint64_t id) const noexcept {
  const auto found = feeds_.find(prefix);
  return found != feeds_.end() && found->second.id == id ? &found->second : nullptr;
}

bool FeedTable::covers(std::string_view key) const noexcept {
  return base::any_feed_of(feeds_, key, [](const auto& /*feed*/) { return true; });
}

bool FeedTable::has_values_of(std::string_view key) const noexcept {
  return base::any_prefix_of(feeds_, key, [](const auto& /*feed*/) { return true; });
}

bool FeedTable::covers(std::string_view key, const Group& group) const noexcept {
  return base::any_feed_of(feeds_, key, [&group](const auto& feed) { return group.has(feed.second.id); });
}

void FeedTable::note_added(const wire::JournalRecord& record) noexcept { raise(record, &Feed::newest, &Group::newest); }

void FeedTable::note_dropped(const wire::JournalRecord& record) noexcept {
  raise(record, &Feed::horizon, &Group::horizon);
}

void FeedTable::raise(const wire::JournalRecord& record, ChangeStamp Feed::*of_feed,
                      ChangeStamp Group::*of_group) noexcept {
  for (const StorageChange& change : record.changes) {
    base::for_each_feed_of(feeds_, change.key, [&](Feeds::value_type& entry) {
      Feed& feed = entry.second;
      feed.*of_feed = std::max(feed.*of_feed, record.mark.stamp);
      for (auto& [id, group] : groups_) {
        if (group.has(feed.id)) group.*of_group = std::max(group.*of_group, record.mark.stamp);
      }
    });
  }
}

void FeedTable::clear() noexcept { *this = {}; }

void FeedTable::begin_term() noexcept {
  groups_.clear();
  for (auto& [prefix, feed] : feeds_)
    feed.idle_from = kUnknown;
  earliest_idle_from_ = kUnknown;
}

std::uint64_t FeedTable::open(std::string_view prefix, std::uint64_t new_id, ChangeStamp stamp, Instant now) {
  if (const auto found = feeds_.find(prefix); found != feeds_.end()) {
    note_poll(prefix, found->second.id, now);
    return found->second.id;
  }
  if (!has_reserved_place(prefix) && !make_room(bytes_of_feed(prefix), now)) return 0;
  feeds_.emplace(prefix, Feed{.id = new_id, .opened = stamp, .idle_from = now + kAbandonedAfter});
  bytes_ += bytes_of_feed(prefix);
  unsent_.emplace_back(prefix);
  earliest_idle_from_ = std::min(earliest_idle_from_, now + kAbandonedAfter);
  return new_id;
}

bool FeedTable::make_room(std::size_t bytes, Instant now) {
  shrink_to(kMostFeedBytes - std::min(bytes, kMostFeedBytes), now);
  return bytes_ + bytes <= kMostFeedBytes;
}

void FeedTable::note_poll(std::string_view prefix, std::uint64_t id, Instant now) noexcept {
  const auto found = feeds_.find(prefix);
  if (found == feeds_.end() || found->second.id != id) return;
  found->second.idle_from = std::max(found->second.idle_from, now + kAbandonedAfter);
}

void FeedTable::close_idle(Instant now) {
  for (auto at = groups_.begin(); at != groups_.end();) {
    const auto group = at++;
    if (now - group->second.polled_at >= kAbandonedAfter) drop_group(group->first, now);
  }
  close_longest_idle(kJournalRetention, 0, now);
}

/// Frees an eighth more than it must, so that not each new feed causes a look at all others.
void FeedTable::shrink_to(std::size_t most_bytes, Instant now) {
  if (bytes_ > most_bytes) close_longest_idle({}, most_bytes - most_bytes / 8, now);
}

void FeedTable::close_longest_idle(Duration idle_time, std::size_t kept_bytes, Instant now) {
  if (earliest_idle_from_ > now - idle_time) return;
  std::vector<Feeds::iterator> ungrouped;
  for (auto at = feeds_.begin(); at != feeds_.end(); ++at) {
    if (at->second.idle_from == kUnknown) at->second.idle_from = now + kAbandonedAfter;
    if (at->second.idle_from != kInGroup) ungrouped.push_back(at);
  }
  // Stable, so that all partitions close the same prefixes: a resume needs the feed in each of them.
  std::ranges::stable_sort(ungrouped, {}, [](Feeds::iterator feed) { return feed->second.idle_from; });
  earliest_idle_from_ = kInGroup;
  for (const Feeds::iterator feed : ungrouped) {
    if (bytes_ <= kept_bytes || feed->second.idle_from > now - idle_time) {
      earliest_idle_from_ = feed->second.idle_from;
      return;
    }
    unsent_.push_back(feed->first);
    erase(feed);
  }
}

void FeedTable::erase(Feeds::iterator feed) noexcept {
  bytes_ -= bytes_of_feed(feed->first);
  feeds_.erase(feed);
}

const FeedTable::Group& FeedTable::group(std::uint64_t id) const noexcept {
  static const base::NoDestructor<Group> kEmpty;
  const auto found = groups_.find(id);
  return found == groups_.end() ? *kEmpty : found->second;
}

void FeedTable::note_group_poll(std::uint64_t group, Instant now) noexcept {
  if (const auto found = groups_.find(group); found != groups_.end()) found->second.polled_at = now;
}

void FeedTable::join(std::uint64_t group, std::string_view prefix, Instant now) {
  Feed& feed = feeds_.find(prefix)->second;
  Group& joined = groups_[group];
  joined.polled_at = now;
  if (joined.has(feed.id)) return;
  joined.members_.insert(std::ranges::lower_bound(joined.members_, feed.id, {}, &Group::Member::id), {feed.id, &feed});
  joined.digest += feed.id;
  joined.newest = std::max(joined.newest, feed.newest);
  feed.idle_from = kInGroup;
}

void FeedTable::leave(std::uint64_t group, std::uint64_t feed, Instant now) {
  if (!this->group(group).has(feed)) return;
  Group& left = groups_.at(group);
  const auto member = std::ranges::lower_bound(left.members_, feed, {}, &Group::Member::id);
  Feed& released = *member->feed;
  left.members_.erase(member);
  if (left.members_.size() <= left.members_.capacity() / 4) left.members_.shrink_to_fit();
  left.digest -= feed;
  release(released, now);
}

void FeedTable::drop_group(std::uint64_t group, Instant now) {
  const auto dropped = groups_.extract(group);
  if (dropped.empty()) return;
  for (const Group::Member& member : dropped.mapped().members_)
    release(*member.feed, now);
}

void FeedTable::release(Feed& feed, Instant now) noexcept {
  if (std::ranges::any_of(groups_, [&feed](const auto& group) { return group.second.has(feed.id); })) return;
  feed.idle_from = now;
  earliest_idle_from_ = std::min(earliest_idle_from_, now);
}

void FeedTable::follow(const wire::JournalState& state) {
  groups_.clear();
  unsent_.clear();
  Feeds former;
  if (!state.is_delta) {
    former = std::exchange(feeds_, {});
    bytes_ = 0;
  }
  for (const wire::Feed& feed : state.feeds) {
    const auto known = feeds_.find(feed.prefix);
    if (known != feeds_.end() && known->second.id == feed.id) continue;
    if (known != feeds_.end()) erase(known);
    if (feed.id == 0) continue;
    bytes_ += bytes_of_feed(feed.prefix);
    if (auto kept = former.extract(feed.prefix); !kept.empty() && kept.mapped().id == feed.id) {
      feeds_.insert(std::move(kept));
    } else {
      feeds_.emplace(feed.prefix, Feed{feed.id, feed.opened, feed.horizon, feed.horizon});
    }
  }
}

}  // namespace dht::replica
