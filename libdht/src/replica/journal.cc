#include "replica/journal.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "replica/changes.h"

namespace dht::replica {
namespace {

/// Far more than the changes of one partition in a millisecond, so the ticks do not run ahead of the time.
constexpr std::uint64_t kTicksPerMs = 4096;
constexpr std::size_t kLargestSharedRecordBytes = 256;

using PollStatus = wire::PollAnswer::Status;

/// Returns the changes whose keys are wanted, and shares the bytes if these are all.
wire::Changes select(const wire::Changes& changes, const auto& is_wanted) {
  if (changes.size() == 1) return is_wanted(changes.front().key) ? changes : wire::Changes();
  std::vector<StorageChange> wanted;
  for (const StorageChange& change : changes) {
    if (is_wanted(change.key)) wanted.push_back(change);
  }
  return wanted.size() == changes.size() ? changes : wire::Changes(wanted);
}

}  // namespace

std::size_t bytes_of(const wire::JournalRecord& record) noexcept {
  constexpr std::size_t kOverheadBytes = 96;
  return kOverheadBytes + record.changes.encoded().size() + record.changes.record().value_or("").size();
}

bool has_key_with(std::string_view prefix, const wire::Changes& changes) noexcept {
  return std::any_of(changes.begin(), changes.end(), [feed = base::FeedName::of(prefix)](const StorageChange& change) {
    return feed.covers(change.key);
  });
}

void Journal::begin_term(Version floor) noexcept {
  if (std::exchange(floor_, floor) != floor) clear();
  feeds_.begin_term();
}

ChangeStamp Journal::advance(const JournalTime& time) noexcept {
  return last_ = std::max(last_, {time.revision, time.cluster_ms * kTicksPerMs});
}

std::uint64_t Journal::open(std::string_view prefix, std::uint64_t new_id, Instant now) {
  const std::uint64_t id = feeds_.open(prefix, new_id, last_, now);
  keep_feeds_within_budget(now);
  return id;
}

/// The first poll of a listing needs no history.
bool Journal::is_gone(const wire::PollRequest& request, const FeedTable::Feed* feed) const noexcept {
  return feed == nullptr || (request.position != 0 && is_gone(request.after, feed->horizon));
}

bool Journal::admit(const wire::PollRequest& request, Instant now) noexcept {
  feeds_.note_poll(request.prefix, request.feed, now);
  return !is_gone(request, feeds_.find(request.prefix, request.feed));
}

void Journal::add_records(ChangeStamp after, std::size_t page_bytes, const auto& is_wanted,
                          wire::PollAnswer& answer) const {
  // Most polls need only the last few records.
  std::size_t at = records_.size();
  while (at > 0 && records_[at - 1].mark.stamp > after)
    --at;
  for (std::size_t bytes = 0; at < records_.size(); ++at) {
    wire::JournalRecord record{records_[at].mark, select(records_[at].changes, is_wanted)};
    if (record.changes.empty()) continue;
    bytes += bytes_of(record);
    if (bytes > page_bytes && !answer.records.empty()) {
      answer.status = PollStatus::has_more;
      answer.cursor = records_[at - 1].mark.stamp;
      break;
    }
    answer.records.push_back(std::move(record));
  }
}

wire::PollAnswer Journal::read(const wire::PollRequest& request) const {
  const FeedTable::Feed* const feed = feeds_.find(request.prefix, request.feed);
  if (is_gone(request, feed)) return {.status = PollStatus::gone};
  wire::PollAnswer answer{.feed = request.feed, .cursor = last_, .position = request.position};
  if (request.position == 0 || feed->newest <= request.after) return answer;
  const auto is_wanted = [&, name = base::FeedName::of(request.prefix)](std::string_view key) {
    return name.covers(key) && (request.position == kScanEnd || scan_position(scan_seed_, key) < request.position);
  };
  add_records(std::max(request.after, feed->opened), request.page_bytes, is_wanted, answer);
  return answer;
}

wire::PollAnswer Journal::read(const wire::GroupPoll& request) const {
  if (feeds_.group(request.group).digest != request.digest) return {.status = PollStatus::gone};
  return read_group(request);
}

bool Journal::covers(const wire::GroupPoll& request, std::string_view key) const noexcept {
  const auto watches_key = [key](const wire::GroupPoll::Member& added) {
    return base::FeedName::of(added.prefix).covers(key);
  };
  return feeds_.covers(key, feeds_.group(request.group)) || std::ranges::any_of(request.added, watches_key);
}

wire::PollAnswer Journal::read_group(const wire::GroupPoll& request) const {
  const FeedTable::Group& group = feeds_.group(request.group);
  if (group.digest != 0 && is_gone(request.after, group.horizon)) return {.status = PollStatus::gone};
  wire::PollAnswer answer{.cursor = last_};
  if (group.digest == 0 || group.newest <= request.after) return answer;
  add_records(
      request.after, request.page_bytes, [&](std::string_view key) { return feeds_.covers(key, group); }, answer);
  return answer;
}

wire::PollAnswer Journal::change_group(const wire::GroupPoll& request, std::uint64_t random, Instant now) {
  if (request.resets) {
    feeds_.drop_group(request.group, now);
  } else if (feeds_.group(request.group).digest != request.digest) {
    return {.status = PollStatus::gone};
  }
  feeds_.note_group_poll(request.group, now);
  for (const std::uint64_t feed : request.removed)
    feeds_.leave(request.group, feed, now);
  std::vector<wire::PollAnswer::Admission> added;
  for (const wire::GroupPoll::Member& member : request.added) {
    const FeedTable::Feed* const feed = member.feed == 0 ? nullptr : feeds_.find(member.prefix, member.feed);
    const bool has_history = feed != nullptr && !is_gone(request.after, feed->horizon);
    if (has_history) feeds_.join(request.group, member.prefix, now);
    added.push_back({has_history ? PollStatus::complete : PollStatus::gone, member.feed});
  }
  wire::PollAnswer answer = read_group(request);
  // A new member has no history, so it can join only when the group has caught up.
  for (std::size_t i = 0; i < added.size(); ++i) {
    if (added[i].feed != 0) continue;
    added[i].status = PollStatus::has_more;
    if (answer.status != PollStatus::complete) continue;
    const std::uint64_t id = feeds_.open(request.added[i].prefix, base::split_mix(random) | 1U, last_, now);
    if (id != 0) feeds_.join(request.group, request.added[i].prefix, now);
    added[i] = {id != 0 ? PollStatus::complete : PollStatus::too_many_feeds, id};
  }
  keep_feeds_within_budget(now);
  answer.added = std::move(added);
  return answer;
}

bool Journal::close_idle_feeds(Instant now) {
  const std::size_t bytes_before = feeds_.bytes();
  feeds_.close_idle(now);
  keep_feeds_within_budget(now);
  return feeds_.bytes() < bytes_before && feeds_.are_all_in_groups();
}

void Journal::keep_feeds_within_budget(Instant now) {
  note_feeds();
  if (budget_ == nullptr || budget_->feed_bytes <= budget_->feed_limit_bytes) return;
  feeds_.shrink_to(budget_->feed_share_bytes, now);
  note_feeds();
}

std::optional<wire::JournalState> Journal::take_unsent_feeds() {
  std::vector<std::string> prefixes = feeds_.take_unsent();
  if (prefixes.empty()) return std::nullopt;
  if (feeds_.empty()) return state(0).value_or(wire::JournalState{});
  wire::JournalState delta{.floor = floor_, .is_delta = true};
  for (std::string& prefix : prefixes) {
    const auto feed = feeds_.all().find(prefix);
    delta.feeds.push_back(feed == feeds_.all().end() ? wire::Feed{std::move(prefix)}
                                                     : sent_form(*feed, records_.size()));
  }
  return delta;
}

wire::Feed Journal::sent_form(const FeedTable::Feeds::value_type& feed, std::size_t lacking) const {
  const auto& [prefix, open] = feed;
  const ChangeStamp lacks_up_to = lacking > 0 ? std::min(open.newest, records_[lacking - 1].mark.stamp) : ChangeStamp{};
  return {prefix, open.id, open.opened, std::max(open.horizon, lacks_up_to)};
}

bool Journal::covers(std::span<const StorageChange> changes) const noexcept {
  return std::ranges::any_of(changes, [this](const StorageChange& change) { return feeds_.covers(change.key); });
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
  for (const auto& feed : feeds_.all())
    state.feeds.push_back(sent_form(feed, first));
  for (; first < end; ++first)
    state.records.push_back(records_[first]);
  return state;
}

void Journal::follow(const std::optional<wire::JournalState>& state) {
  if (!state || std::exchange(floor_, state->floor) != state->floor) clear();
  if (!state) return;
  feeds_.follow(*state);
  note_feeds();
  for (const wire::JournalRecord& record : state->records)
    add(record);
}

void Journal::add(wire::JournalRecord record) {
  last_ = std::max(last_, record.mark.stamp);
  if (feeds_.empty()) return;
  // One busy tree would use up the history of all watchers.
  const auto is_page = [](const StorageChange& change) { return change.key.starts_with(base::kPageKeyPrefix); };
  if (record.changes.size() > 1 && std::any_of(record.changes.begin(), record.changes.end(), is_page))
    record.changes = select(record.changes, [this](std::string_view key) { return feeds_.covers(key); });
  // The changes share their memory with their write record, which would use up the history of all watchers.
  if (record.changes.record().value_or("").size() > kLargestSharedRecordBytes)
    record.changes = wire::Changes(ChangeViews(record.changes));
  feeds_.note_added(record);
  const std::size_t bytes = bytes_of(record);
  records_.push_back(std::move(record));
  bytes_ += bytes;
  if (budget_ == nullptr) return;
  budget_->used_bytes += bytes;
  while (records_.size() > 1 && is_over_share() && budget_->used_bytes > budget_->limit_bytes)
    drop_oldest();
}

void Journal::clear() noexcept {
  feeds_.clear();
  note_feeds();
}

void Journal::note_feeds() noexcept {
  if (budget_ != nullptr && counted_feed_bytes_ != feeds_.bytes()) {
    budget_->feed_bytes += feeds_.bytes() - counted_feed_bytes_;  // wraps around if the feeds have shrunk
    counted_feed_bytes_ = feeds_.bytes();
  }
  while (feeds_.empty() && !records_.empty())
    drop_oldest();
}

std::optional<std::uint64_t> Journal::oldest_surplus_ms() const noexcept {
  return is_over_share() ? std::optional(records_.front().mark.stamp.tick / kTicksPerMs) : std::nullopt;
}

void Journal::drop_before(std::uint64_t cluster_ms, bool keeps_share) {
  while (!records_.empty() && records_.front().mark.stamp.tick / kTicksPerMs < cluster_ms &&
         (!keeps_share || is_over_share()))
    drop_oldest();
  records_.shrink();
}

void Journal::drop_oldest() noexcept {
  const wire::JournalRecord& oldest = records_.front();
  feeds_.note_dropped(oldest);
  bytes_ -= bytes_of(oldest);
  if (budget_ != nullptr) budget_->used_bytes -= bytes_of(oldest);
  records_.pop_front();
}

}  // namespace dht::replica
