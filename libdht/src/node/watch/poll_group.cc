#include "node/watch/poll_group.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "model/feed_name.h"
#include "node/watch/prefix_buffer.h"

namespace dht::node {
namespace {

using PollStatus = wire::PollAnswer::Status;

constexpr std::chrono::milliseconds kPollWait{5000};
/// A primary ends a waiting poll up to a second late.
constexpr Duration kPollDeadline = kPollWait + std::chrono::seconds(3);
constexpr Duration kPollAgainAfter = std::chrono::milliseconds(100);
/// All partitions may answer at once, so they share this size. A partition that has more gets a larger page next.
constexpr std::uint32_t kBytesOfAllAnswers = 8 * 1024 * 1024;
constexpr std::uint32_t kLargestAnswerBytes = 256 * 1024;
/// Computing the progress takes a look at every partition.
constexpr Duration kProgressInterval = std::chrono::milliseconds(50);

/// In a flood of writes, polls beyond these wait for the next interval, and then bring many changes each. The bytes
/// limit how fast members join, and join again after a failover.
constexpr Duration kPacingInterval = std::chrono::milliseconds(40);
constexpr std::int64_t kPollsOfInterval = 256;
constexpr std::int64_t kMemberBytesOfInterval = std::int64_t{1} << 20U;
constexpr std::size_t kMemberOverheadBytes = 40;
/// So the first of many new members need not wait for all others.
constexpr std::size_t kMostOpenedByPoll = 128;

}  // namespace

PollGroup::MemberId PollGroup::add(PrefixBuffer& member) {
  members_.emplace(++last_member_, &member);
  by_prefix_.emplace(member.prefix(), &member);
  for (Slot& slot : slots_)
    slot.unopened.push_back(last_member_);
  advance_all_soon();
  return last_member_;
}

void PollGroup::remove(MemberId id) {
  const PrefixBuffer* const member = find(id);
  if (member == nullptr) return;
  members_.erase(id);
  by_prefix_.erase(member->prefix());
  awaiting_refresh_.erase(id);
  // The primaries hear of it with the next poll.
  for (PartitionId at = 0; at < range_.partitions; ++at) {
    if (member->feed_of(at) != 0) slots_[at].removed.push_back(member->feed_of(at));
  }
}

PrefixBuffer* PollGroup::find(MemberId id) const noexcept {
  const auto found = members_.find(id);
  return found == members_.end() ? nullptr : found->second;
}

/// In a later task, so that members that come together share their polls.
void PollGroup::advance_all_soon() {
  if (std::exchange(will_advance_all_, true)) return;
  parts_.strand.post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->will_advance_all_ = false;
    for (PartitionId at = 0; at < self->range_.partitions; ++at)
      self->advance(at);
  });
}

void PollGroup::advance(PartitionId at) {
  Slot& slot = slots_[at];
  if (slot.is_asking || slot.has_failed || members_.empty()) return;
  if (slot.has_changes()) {
    renew_allowance();
    if (bytes_left_ > 0) return send_changes(at);
    defer(at);
    if (slot.must_reset || slot.digest == 0) return;
  }
  // After an outage a waiting poll would leave the partition unconfirmed for longer, and watches would time out.
  const bool is_overdue = parts_.strand.now() - slot.confirmed_at >= kPollDeadline;
  const bool waits = !slot.is_behind && !is_overdue && slot.refreshes == begun_refreshes_;
  if (!waits || (!slot.is_waiting && slot.digest != 0)) send({.slot = at, .waits = waits}, {});
}

void PollGroup::send_changes(PartitionId at) {
  Slot& slot = slots_[at];
  Sent sent{.slot = at, .changes_members = true};
  wire::GroupPoll request{.resets = std::exchange(slot.must_reset, false), .removed = std::exchange(slot.removed, {})};
  const auto name = [&](MemberId id, const PrefixBuffer& member) {
    sent.added.push_back(id);
    request.added.push_back({member.prefix(), member.feed_of(at)});
    bytes_left_ -= static_cast<std::int64_t>(kMemberOverheadBytes + member.prefix().size());
  };
  if (request.resets) {
    request.removed.clear();
    slot.digest = 0;
    for (const auto& [id, member] : members_) {
      if (member->feed_of(at) != 0) name(id, *member);
    }
  }
  const auto batch_end =
      slot.unopened.begin() + static_cast<std::ptrdiff_t>(std::min(slot.unopened.size(), kMostOpenedByPoll));
  std::for_each(slot.unopened.begin(), batch_end, [&](MemberId id) {
    if (const PrefixBuffer* const member = find(id)) name(id, *member);
  });
  slot.unopened.erase(slot.unopened.begin(), batch_end);
  if (slot.unopened.empty()) slot.unopened.shrink_to_fit();
  bytes_left_ -= static_cast<std::int64_t>(request.removed.size() * kMemberOverheadBytes);
  ++slot.generation;
  slot.is_waiting = false;
  send(std::move(sent), std::move(request));
}

void PollGroup::send(Sent sent, wire::GroupPoll request) {
  Slot& slot = slots_[sent.slot];
  (sent.waits ? slot.is_waiting : slot.is_asking) = true;
  sent.generation = slot.generation;
  sent.refreshes = begun_refreshes_;
  request.group = id_;
  request.digest = slot.digest;
  request.after = slot.cursor;
  request.page_bytes = std::min(kBytesOfAllAnswers / (slot.is_behind ? 1 : range_.partitions), kLargestAnswerBytes);
  request.wait_ms = sent.waits ? static_cast<std::uint32_t>(kPollWait.count()) : 0;
  for (const std::uint64_t feed : request.removed)
    slot.digest -= feed;

  const PartitionId partition = range_.first_partition + sent.slot;
  const Instant deadline = parts_.strand.now() + kPollDeadline;
  auto take = [weak = weak_from_this(), sent = std::move(sent)](std::error_code error, wire::PollAnswer answer) {
    const auto self = weak.lock();
    if (!self || sent.generation != self->slots_[sent.slot].generation) return;
    const bool is_malformed = answer.status != PollStatus::gone && answer.added.size() != sent.added.size();
    if (error || is_malformed) return self->on_failure(sent);
    self->on_answer(sent, std::move(answer));
  };
  parts_.poll(range_.cluster, partition, request::GroupPoll{std::move(request)}, deadline, std::move(take));
}

void PollGroup::on_failure(const Sent& sent) {
  // The group must stay usable, because the node may join the same cluster again.
  while (!members_.empty() && parts_.current_session()->cluster() != range_.cluster)
    members_.begin()->second->stop(PrefixBuffer::State::gone);
  Slot& slot = slots_[sent.slot];
  (sent.waits ? slot.is_waiting : slot.is_asking) = false;
  if (sent.changes_members) requeue(sent);
  if (std::exchange(slot.has_failed, true)) return;
  failed_.push_back(sent.slot);
  if (failed_.size() > 1) return;
  retry_timer_ = parts_.strand.call_later(kPollAgainAfter, [this] {
    for (const PartitionId at : std::exchange(failed_, {})) {
      slots_[at].has_failed = false;
      advance(at);
    }
  });
}

/// For a poll after which it is not known which members the primary has.
void PollGroup::requeue(const Sent& sent) {
  Slot& slot = slots_[sent.slot];
  slot.must_reset = true;
  for (const MemberId id : sent.added) {
    const PrefixBuffer* const member = find(id);
    if (member != nullptr && member->feed_of(sent.slot) == 0) slot.unopened.push_back(id);
  }
}

void PollGroup::on_answer(const Sent& sent, wire::PollAnswer answer) {
  Slot& slot = slots_[sent.slot];
  (sent.waits ? slot.is_waiting : slot.is_asking) = false;
  if (answer.status == PollStatus::gone) {
    requeue(sent);
    return advance(sent.slot);
  }
  drop_refused(sent, answer);
  // A refresh and the waiting poll may bring the same records.
  for (const wire::JournalRecord& record : answer.records) {
    if (record.mark.stamp > slot.cursor) deliver(sent.slot, record);
  }
  slot.cursor = sent.changes_members ? answer.cursor : std::max(slot.cursor, answer.cursor);
  slot.is_behind = answer.status == PollStatus::has_more;
  if (!slot.is_behind) slot.confirmed_at = parts_.strand.now();
  admit(sent, answer);
  if (!slot.is_behind && !sent.waits) note_refreshed(slot, sent.refreshes);
  update_progress(false);
  renew_allowance();
  const bool is_flood = !answer.records.empty() && !slot.is_behind && --polls_left_ < 0;
  if (is_flood && slot.refreshes == begun_refreshes_ && !slot.has_changes()) return defer(sent.slot);
  advance(sent.slot);
}

void PollGroup::drop_refused(const Sent& sent, const wire::PollAnswer& answer) {
  Slot& slot = slots_[sent.slot];
  for (std::size_t i = 0; i < sent.added.size(); ++i) {
    const PollStatus status = answer.added[i].status;
    PrefixBuffer* const member = find(sent.added[i]);
    if (status <= PollStatus::has_more) continue;
    if (member != nullptr)
      member->stop(status == PollStatus::gone ? PrefixBuffer::State::gone : PrefixBuffer::State::too_many_feeds);
    std::erase(slot.removed, answer.added[i].feed);  // the group does not have this feed
  }
}

void PollGroup::admit(const Sent& sent, const wire::PollAnswer& answer) {
  Slot& slot = slots_[sent.slot];
  bool is_one_open = false;
  for (std::size_t i = 0; i < sent.added.size(); ++i) {
    const auto [status, feed] = answer.added[i];
    PrefixBuffer* const member = find(sent.added[i]);
    if (status == PollStatus::has_more) slot.unopened.push_back(sent.added[i]);
    if (status != PollStatus::complete) continue;
    slot.digest += feed;
    if (member == nullptr && !std::ranges::contains(slot.removed, feed)) slot.removed.push_back(feed);
    if (member != nullptr && member->feed_of(sent.slot) == 0) is_one_open |= member->open(sent.slot, feed, slot.cursor);
  }
  if (is_one_open) update_progress(true);
}

void PollGroup::deliver(PartitionId at, const wire::JournalRecord& record) {
  const auto give = [&](PrefixBuffer& member, wire::Changes changes) {
    if (member.feed_of(at) != 0) member.add(at, {record.mark, std::move(changes)}, progress_);
  };
  if (record.changes.size() == 1) {
    return base::for_each_feed_of(by_prefix_, record.changes.front().key,
                                  [&](const auto& member) { give(*member.second, record.changes); });
  }
  std::map<std::string_view, std::vector<StorageChange>> shares;
  for (const StorageChange& change : record.changes)
    base::for_each_feed_of(by_prefix_, change.key, [&](const auto& member) { shares[member.first].push_back(change); });
  for (const auto& [prefix, changes] : shares)
    give(*by_prefix_.at(prefix), changes.size() == record.changes.size() ? record.changes : wire::Changes(changes));
}

std::uint64_t PollGroup::refresh(MemberId id) {
  awaiting_refresh_.insert(id);
  // A refresh that is in flight may have passed a partition already.
  if (unrefreshed_ != 0) {
    wants_next_refresh_ = true;
    return begun_refreshes_ + 1;
  }
  begin_refresh();
  return begun_refreshes_;
}

void PollGroup::begin_refresh() {
  ++begun_refreshes_;
  unrefreshed_ = range_.partitions;
  advance_all_soon();
}

void PollGroup::note_refreshed(Slot& slot, std::uint64_t refreshes) {
  if (std::exchange(slot.refreshes, refreshes) == refreshes || --unrefreshed_ != 0) return;
  refreshes_ = begun_refreshes_;
  update_progress(true);
  for (const MemberId id : awaiting_refresh_)
    members_.at(id)->tell_news();
  if (std::exchange(wants_next_refresh_, false)) return begin_refresh();
  awaiting_refresh_.clear();
}

PollGroup::Progress PollGroup::progress() {
  update_progress(false);
  return progress_;
}

void PollGroup::update_progress(bool must_be_exact) {
  const Instant now = parts_.strand.now();
  if (!must_be_exact && now < next_progress_at_) return;
  next_progress_at_ = now + kProgressInterval;
  progress_ = {slots_.front().cursor, now};
  for (const Slot& slot : slots_)
    progress_ = {std::min(progress_.low_water, slot.cursor), std::min(progress_.confirmed_at, slot.confirmed_at)};
}

void PollGroup::renew_allowance() {
  const Instant now = parts_.strand.now();
  if (now < interval_end_) return;
  interval_end_ = now + kPacingInterval;
  polls_left_ = kPollsOfInterval;
  bytes_left_ = kMemberBytesOfInterval;
}

void PollGroup::defer(PartitionId at) {
  if (std::exchange(slots_[at].is_deferred, true)) return;
  deferred_.push_back(at);
  if (deferred_.size() > 1) return;
  deferred_timer_ = parts_.strand.call_later(interval_end_ - parts_.strand.now(), [this] {
    for (const PartitionId due : std::exchange(deferred_, {})) {
      slots_[due].is_deferred = false;
      advance(due);
    }
  });
}

}  // namespace dht::node
