#include "replica/feed_table.h"

#include <algorithm>

#include "base/no_destructor.h"
#include "base/prefix_search.h"

namespace dht::replica {
namespace {

/// A group ends after this time without a poll. If there is no room for a new feed, it replaces those that were not
/// polled for this time.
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
  return base::any_prefix_of(feeds_, key, [](const auto& /*feed*/) { return true; });
}

bool FeedTable::covers(std::string_view key, const Group& group) const noexcept {
  return base::any_prefix_of(feeds_, key, [&group](const auto& feed) { return group.has(feed.second.id); });
}

void FeedTable::note_added(const wire::JournalRecord& record) noexcept { raise(record, &Feed::newest, &Group::newest); }

void FeedTable::note_dropped(const wire::JournalRecord& record) noexcept {
  raise(record, &Feed::horizon, &Group::horizon);
}

void FeedTable::raise(const wire::JournalRecord& record, ChangeStamp Feed::*of_feed,
                      ChangeStamp Group::*of_group) noexcept {
  for (const StorageChange& change : record.changes) {
    base::for_each_prefix_of(feeds_, change.key, [&](Feeds::value_type& entry) {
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
    feed.polled_at = kNeverPolled;
  idlest_polled_at_ = kNeverPolled;
}

std::uint64_t FeedTable::open(std::string_view prefix, std::uint64_t new_id, ChangeStamp stamp, Instant now) {
  if (const auto found = feeds_.find(prefix); found != feeds_.end()) {
    found->second.polled_at = std::max(found->second.polled_at, now);
    return found->second.id;
  }
  if (!has_reserved_place(prefix) && !make_room(bytes_of_feed(prefix), now)) return 0;
  feeds_.emplace(prefix, Feed{.id = new_id, .opened = stamp, .polled_at = now});
  bytes_ += bytes_of_feed(prefix);
  unsent_.emplace_back(prefix);
  idlest_polled_at_ = std::min(idlest_polled_at_, now);
  return new_id;
}

bool FeedTable::make_room(std::size_t bytes, Instant now) {
  if (bytes_ + bytes > kMostFeedBytes) close_unpolled(now, kAbandonedAfter);
  return bytes_ + bytes <= kMostFeedBytes;
}

void FeedTable::note_poll(std::string_view prefix, std::uint64_t id, Instant now) noexcept {
  const auto found = feeds_.find(prefix);
  if (found != feeds_.end() && found->second.id == id) found->second.polled_at = std::max(found->second.polled_at, now);
}

void FeedTable::close_idle(Instant now) {
  for (auto at = groups_.begin(); at != groups_.end();) {
    const auto group = at++;
    if (now - group->second.polled_at >= kAbandonedAfter) drop_group(group->first, now);
  }
  close_unpolled(now, kJournalRetention);
}

void FeedTable::close_unpolled(Instant now, Duration patience) {
  if (idlest_polled_at_ > now - patience) return;
  idlest_polled_at_ = kInGroup;
  for (auto at = feeds_.begin(); at != feeds_.end();) {
    Feed& feed = at->second;
    if (feed.polled_at == kNeverPolled) feed.polled_at = now;
    if (feed.polled_at <= now - patience) {
      unsent_.push_back(at->first);
      at = erase(at);
    } else {
      idlest_polled_at_ = std::min(idlest_polled_at_, feed.polled_at);
      ++at;
    }
  }
}

FeedTable::Feeds::iterator FeedTable::erase(Feeds::iterator feed) noexcept {
  bytes_ -= bytes_of_feed(feed->first);
  return feeds_.erase(feed);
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
  feed.polled_at = kInGroup;
}

void FeedTable::leave(std::uint64_t group, std::uint64_t feed, Instant now) {
  if (!this->group(group).has(feed)) return;
  Group& left = groups_.at(group);
  const auto member = std::ranges::lower_bound(left.members_, feed, {}, &Group::Member::id);
  Feed& released = *member->feed;
  left.members_.erase(member);
  left.digest -= feed;
  release(released, now);
}

void FeedTable::drop_group(std::uint64_t group, Instant now) {
  const auto dropped = groups_.extract(group);
  if (dropped.empty()) return;
  for (const Group::Member& member : dropped.mapped().members_)
    release(*member.feed, now);
}

void FeedTable::release(Feed& feed, Instant polled_at) noexcept {
  if (std::ranges::any_of(groups_, [&feed](const auto& group) { return group.second.has(feed.id); })) return;
  feed.polled_at = polled_at;
  idlest_polled_at_ = std::min(idlest_polled_at_, polled_at);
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
