#include "replica/journal.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dht::replica {
namespace {

/// Far more than the changes of one partition in a millisecond, so the ticks do not run ahead of the time.
constexpr std::uint64_t kTicksPerMs = 4096;
/// If the partition has all the feeds that it may have, a new one replaces a feed without a poll for this time.
constexpr Duration kReplaceableAfter = std::chrono::seconds(15);

}  // namespace

std::size_t bytes_of(const wire::JournalRecord& record) noexcept {
  constexpr std::size_t kOverheadBytes = 96;
  return kOverheadBytes + record.changes.encoded().size();
}

bool has_key_with(std::string_view prefix, const wire::Changes& changes) noexcept {
  return std::any_of(changes.begin(), changes.end(),
                     [prefix](const StorageChange& change) { return change.key.starts_with(prefix); });
}

void Journal::begin_term(Version floor) noexcept {
  if (std::exchange(floor_, floor) != floor) clear();
  for (OpenFeed& open : feeds_)
    open.polled_at.reset();
}

ChangeStamp Journal::advance(const JournalTime& time) noexcept {
  return last_ = std::max(last_, {time.revision, time.cluster_ms * kTicksPerMs});
}

std::uint64_t Journal::open(std::string_view prefix, std::uint64_t new_id, Instant now) {
  for (OpenFeed& open : feeds_) {
    if (open.feed.prefix != prefix) continue;
    open.polled_at = now;
    return open.feed.id;
  }
  const auto last_poll = [now](const OpenFeed& open) { return open.polled_at.value_or(now); };
  if (feeds_.size() >= kMostFeeds) {
    const auto idlest = std::ranges::min_element(feeds_, {}, last_poll);
    if (now - last_poll(*idlest) < kReplaceableAfter) return 0;
    feeds_.erase(idlest);
  }
  std::vector<OpenFeed> feeds = feeds_;
  feeds.push_back({.feed = {std::string(prefix), new_id, last_}, .polled_at = now});
  set_feeds(std::move(feeds));
  has_unsent_feeds_ = true;
  return new_id;
}

const Journal::OpenFeed* Journal::find(const wire::PollRequest& request) const noexcept {
  const auto found = std::ranges::find_if(
      feeds_, [&](const OpenFeed& open) { return open.feed.id == request.feed && open.feed.prefix == request.prefix; });
  return found == feeds_.end() ? nullptr : &*found;
}

/// The first poll of a listing needs no history.
bool Journal::is_gone(const wire::PollRequest& request, const OpenFeed* open) const noexcept {
  if (open == nullptr) return true;
  return request.position != 0 && (request.after < open->feed.horizon || request.after > last_);
}

bool Journal::admit(const wire::PollRequest& request, Instant now) noexcept {
  const OpenFeed* const open = find(request);
  if (open != nullptr) feeds_[static_cast<std::size_t>(open - feeds_.data())].polled_at = now;
  return !is_gone(request, open);
}

wire::Changes Journal::select(const wire::Changes& changes, const wire::PollRequest& request) const {
  const auto is_wanted = [&](const StorageChange& change) {
    return change.key.starts_with(request.prefix) &&
           (request.position == kScanEnd || scan_position(scan_seed_, change.key) < request.position);
  };
  if (std::all_of(changes.begin(), changes.end(), is_wanted)) return changes;
  std::vector<StorageChange> wanted;
  std::copy_if(changes.begin(), changes.end(), std::back_inserter(wanted), is_wanted);
  return wire::Changes(wanted);
}

wire::PollAnswer Journal::read(const wire::PollRequest& request) const {
  const OpenFeed* const open = find(request);
  if (is_gone(request, open)) return {.status = wire::PollAnswer::Status::gone};
  wire::PollAnswer answer{.feed = request.feed, .cursor = last_, .position = request.position};
  if (request.position == 0 || open->newest <= request.after) return answer;
  // Most polls need only the last few records.
  std::size_t at = records_.size();
  while (at > 0 && records_[at - 1].mark.stamp > std::max(request.after, open->feed.opened))
    --at;
  for (std::size_t bytes = 0; at < records_.size(); ++at) {
    wire::JournalRecord record{records_[at].mark, select(records_[at].changes, request)};
    if (record.changes.empty()) continue;
    bytes += bytes_of(record);
    if (bytes > request.page_bytes && !answer.records.empty()) {
      answer.status = wire::PollAnswer::Status::has_more;
      answer.cursor = records_[at - 1].mark.stamp;
      break;
    }
    answer.records.push_back(std::move(record));
  }
  return answer;
}

void Journal::close_idle_feeds(Instant now) {
  const auto is_idle = [now](OpenFeed& open) {
    if (!open.polled_at) open.polled_at = now;
    return now - *open.polled_at >= kJournalRetention;
  };
  if (std::ranges::count_if(feeds_, is_idle) == 0) return;
  std::vector<OpenFeed> feeds = feeds_;
  std::erase_if(feeds, is_idle);
  set_feeds(std::move(feeds));
  // This needs no write of its own: the followers learn it with the first change that is not recorded.
  has_unsent_feeds_ = true;
}

std::optional<wire::JournalState> Journal::take_unsent_feeds() {
  if (!std::exchange(has_unsent_feeds_, false)) return std::nullopt;
  return state(0).value_or(wire::JournalState{});
}

bool Journal::covers(std::span<const StorageChange> changes) const noexcept {
  return std::ranges::any_of(changes, [this](const StorageChange& change) {
    return std::ranges::any_of(feeds_, [&](const OpenFeed& open) { return change.key.starts_with(open.feed.prefix); });
  });
}

wire::JournalMark Journal::record(const wire::Changes& changes, ChangeCause cause) {
  const wire::JournalMark mark{{last_.revision, last_.tick + 1}, cause};
  add({mark, changes});
  return mark;
}

std::optional<wire::JournalState> Journal::state(std::size_t record_bytes, std::size_t resent) const {
  if (feeds_.empty()) return std::nullopt;
  const std::size_t end = records_.size() - std::min(resent, records_.size());
  std::size_t first = end;
  for (std::size_t bytes = 0; first > 0 && (bytes += bytes_of(records_[first - 1])) <= record_bytes;)
    --first;
  wire::JournalState state{.floor = floor_};
  for (const OpenFeed& open : feeds_) {
    wire::Feed& feed = state.feeds.emplace_back(open.feed);
    if (first > 0) feed.horizon = std::max(feed.horizon, std::min(open.newest, records_[first - 1].mark.stamp));
  }
  for (; first < end; ++first)
    state.records.push_back(records_[first]);
  return state;
}

void Journal::follow(const std::optional<wire::JournalState>& state) {
  if (!state || std::exchange(floor_, state->floor) != state->floor) clear();
  if (!state) return;
  std::vector<OpenFeed> feeds;
  for (const wire::Feed& feed : state->feeds) {
    const OpenFeed* const known = find({.prefix = feed.prefix, .feed = feed.id});
    feeds.push_back(known != nullptr ? *known : OpenFeed{.feed = feed, .newest = feed.horizon});
  }
  set_feeds(std::move(feeds));
  has_unsent_feeds_ = false;
  for (const wire::JournalRecord& record : state->records)
    add(record);
}

void Journal::add(wire::JournalRecord record) {
  last_ = std::max(last_, record.mark.stamp);
  if (feeds_.empty()) return;
  for (OpenFeed& open : feeds_) {
    if (has_key_with(open.feed.prefix, record.changes)) open.newest = std::max(open.newest, record.mark.stamp);
  }
  const std::size_t bytes = bytes_of(record);
  records_.push_back(std::move(record));
  bytes_ += bytes;
  if (budget_ == nullptr) return;
  budget_->used_bytes += bytes;
  while (records_.size() > 1 && is_over_share() && budget_->used_bytes > budget_->limit_bytes)
    drop_oldest();
}

void Journal::clear() noexcept {
  set_feeds({});
  has_unsent_feeds_ = false;
}

void Journal::set_feeds(std::vector<OpenFeed> feeds) noexcept {
  if (budget_ != nullptr && feeds.empty() != feeds_.empty())
    feeds.empty() ? --budget_->journals_with_feeds : ++budget_->journals_with_feeds;
  feeds_ = std::move(feeds);
  while (feeds_.empty() && !records_.empty())
    drop_oldest();
}

std::optional<std::uint64_t> Journal::oldest_surplus_ms() const noexcept {
  return is_over_share() ? std::optional(records_.front().mark.stamp.tick / kTicksPerMs) : std::nullopt;
}

void Journal::drop_before(std::uint64_t cluster_ms, bool keeps_share) noexcept {
  while (!records_.empty() && records_.front().mark.stamp.tick / kTicksPerMs < cluster_ms &&
         (!keeps_share || is_over_share()))
    drop_oldest();
}

void Journal::drop_oldest() noexcept {
  const wire::JournalRecord& oldest = records_.front();
  for (OpenFeed& open : feeds_) {
    if (has_key_with(open.feed.prefix, oldest.changes))
      open.feed.horizon = std::max(open.feed.horizon, oldest.mark.stamp);
  }
  bytes_ -= bytes_of(oldest);
  if (budget_ != nullptr) budget_->used_bytes -= bytes_of(oldest);
  records_.pop_front();
}

}  // namespace dht::replica
