#include "node/watch/watch_service.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/handler_scope.h"

namespace dht::node {
namespace {

constexpr std::size_t kMostWatchers = 16384;
constexpr std::size_t kWatchersKeptForBackups = 16;
/// A prefix without a hash tag has a feed in each partition. So many feeds always fit.
constexpr std::size_t kFeedsThatAlwaysFit = 65536;
constexpr std::size_t kMostPrefixes = 4096;
constexpr std::size_t kWokenTogether = 16;
constexpr std::size_t kBytesOfPagesTogether = std::size_t{256} << 10U;
/// The polls of a prefix go on for at least this time after its last call, because its watchers ask again.
constexpr Duration kPrefixLinger = std::chrono::seconds(5);
/// A primary cannot close the feeds of a group until it has not been polled for 15 s. So an empty group stays for this
/// time: if it gets a new prefix, its next poll releases the former ones.
constexpr Duration kGroupLinger = std::chrono::seconds(20);
/// If a partition has not answered for this time, an empty page would pretend that nothing has changed.
constexpr Duration kLongestSilence = std::chrono::seconds(15);
constexpr std::chrono::milliseconds kLongestPageWait = std::chrono::minutes(1);

Status unanswered() {
  return {Errc::not_applied,
          "The watch waits for a partition that is not served, or that this node cannot reach. No change is lost: try "
          "again."};
}

Status too_many(std::string_view what, std::size_t limit) {
  return {
      Errc::overloaded,
      fmt::format("The watch was refused, because the limit of {} {} is reached. Watch a shorter prefix that covers "
                  "several, or prefixes with a hash tag, such as {{config}}/.",
                  limit, what)};
}

PollGroup::Range range_of(std::string_view feed_name, ClusterSession& session) {
  if (const auto only = session.table().only_partition_of(base::FeedName::of(feed_name).prefix))
    return {session.cluster(), *only, 1};
  return {session.cluster(), 0, session.table().size()};
}

}  // namespace

OperationId WatchService::read(const ChangeQuery& query, ChangePageHandler handler, Status refusal) {
  std::optional<wire::WatchCursor> cursor;
  if (!refusal) refusal = wire::read_position(query, cursor);
  if (!refusal && std::string_view(query.prefix).starts_with(base::kReservedKeyPrefix))
    refusal = {Errc::invalid_argument, "The watch has not begun: its prefix is reserved, so no key has it."};
  if (refusal) {
    base::HandlerScope::give([handler = std::move(handler), refusal = std::move(refusal)]() mutable {
      handler(refusal.code, {.refusal = std::move(refusal.message)});
    });
    return 0;
  }
  const Instant now = parts_.strand.now();
  const auto wait = std::clamp(query.wait, std::chrono::milliseconds(0), kLongestPageWait);
  const OperationId id = parts_.operations.next_id();
  const auto session = parts_.current_session();
  auto call = std::make_unique<Call>(Call{.id = id,
                                          .cluster = session->cluster(),
                                          .page = PageReader(query, cursor, session->table().shares_keys()),
                                          .wait_until = now + wait,
                                          .fail_at = now + std::clamp(query.deadline, wait, kLongestTime),
                                          .handler = std::make_shared<ChangePageHandler>(std::move(handler))});
  // The call's own timer fires first, and gives a better message.
  const Instant deadline = call->fail_at + std::chrono::seconds(1);
  const auto on_error = [this, id, handler = call->handler](std::error_code error) {
    parts_.strand.post(later(id, &WatchService::forget));
    (*handler)(error, {});
  };
  if (!parts_.operations.add_call(id, deadline, on_error)) return 0;
  parts_.strand.post([this, call = std::move(call)]() mutable { begin(std::move(call)); });
  return id;
}

void WatchService::begin(std::unique_ptr<Call> call) {
  const OperationId id = call->id;
  if (!parts_.operations.visit(id, [](Operation&) {})) return;
  Call& added = *calls_.emplace(id, std::move(call)).first->second;
  const std::size_t reserve = replica::has_reserved_place(added.page.prefix()) ? kWatchersKeptForBackups : 0;
  if (calls_.size() <= kMostWatchers + reserve) return advance(added);
  finish(added, {Errc::overloaded, fmt::format("The watch was refused, because this node has {} watchers. Use another "
                                               "node, or share one watch in your program.",
                                               kMostWatchers)});
}

Function<void()> WatchService::later(OperationId id, void (WatchService::*step)(Call&)) {
  return [this, id, step] {
    if (const auto found = calls_.find(id); found != calls_.end()) (this->*step)(*found->second);
  };
}

void WatchService::advance(Call& call) {
  const auto session = parts_.current_session();
  if (session->cluster() != call.cluster)
    return finish(call, {Errc::not_applied, "This node has joined or left a cluster meanwhile. Try again."});
  const std::string& text = call.page.prefix();
  if (prefixes_.size() >= kMostPrefixes && !prefixes_.contains(text) && !replica::has_reserved_place(text))
    return finish(call, too_many("watched prefixes on one node", kMostPrefixes));
  if (prefixes_.empty()) close_timer_ = parts_.strand.call_later(kPrefixLinger, [this] { close_unused(); });
  Prefix* const prefix = &prefixes_[text];
  if (!std::exchange(call.has_prefix, true)) ++prefix->calls;
  if (const Status refusal = open(text, *prefix, *session)) return finish(call, refusal);
  PrefixBuffer& buffer = *prefix->buffer;
  if (buffer.state() == PrefixBuffer::State::too_many_feeds) {
    return finish(call, too_many("watched prefixes of this length in one partition",
                                 replica::kMostFeedBytes / replica::bytes_of_feed(text)));
  }
  if (buffer.state() == PrefixBuffer::State::opening) {
    // The buffer was replaced while polls of this page were in flight.
    if (call.is_polling) return finish(call);
    call.page.note_opening(buffer);
    return wait(call, *prefix, call.fail_at);
  }
  switch (call.page.advance(buffer, now_ms())) {
    case PageReader::Need::nothing:
      return finish(call);
    case PageReader::Need::poll:
      return poll(call, buffer);
    case PageReader::Need::refresh:
      return wait(call, *prefix, call.fail_at);
    case PageReader::Need::changes:
      const Instant now = parts_.strand.now();
      if (now < call.wait_until) return wait(call, *prefix, call.wait_until);
      const std::chrono::milliseconds lease(session->map()->settings.lease_ms);
      const bool is_silent =
          now - call.page.confirmed_at().value_or(now) > std::max<Duration>(kLongestSilence, 4 * lease);
      return finish(call, is_silent ? unanswered() : Status{});
  }
}

void WatchService::poll(Call& call, const PrefixBuffer& buffer) {
  // On a slow network, or behind a failover, a page with what is there beats an error.
  const Instant now = parts_.strand.now();
  if (now >= call.fail_at) return time_out(call);
  if (!std::exchange(call.is_polling, true)) {
    ++polling_calls_;
    call.timer = parts_.strand.call_later(call.fail_at - now, later(call.id, &WatchService::time_out));
  }
  while (const auto question = call.page.ask_next(buffer, window_share(polling_calls_))) {
    parts_.poll(call.cluster, question->partition, request::Poll{question->request}, call.fail_at,
                [this, id = call.id, partition = question->partition](std::error_code error, wire::PollAnswer answer) {
                  const auto found = calls_.find(id);
                  if (found == calls_.end()) return;
                  Call& asking = *found->second;
                  const bool goes_on =
                      asking.page.take(partition, error ? std::nullopt : std::optional(std::move(answer)), now_ms());
                  goes_on ? advance(asking) : time_out(asking);
                });
  }
}

void WatchService::wait(Call& call, Prefix& prefix, Instant until) {
  const Instant now = parts_.strand.now();
  if (now >= until) return time_out(call);
  prefix.waiting.insert(call.id);
  call.timer = parts_.strand.call_later(until - now, [this, id = call.id, &prefix] {
    if (prefix.waiting.erase(id) != 0) later(id, &WatchService::advance)();
  });
}

void WatchService::time_out(Call& call) { finish(call, call.page.has_advanced() ? Status{} : unanswered()); }

void WatchService::finish(Call& call, const Status& of_service) {
  const Status status = call.page.refusal() ? call.page.refusal() : of_service;
  const std::shared_ptr<ChangePageHandler> handler = call.handler;
  const bool is_unanswered = parts_.operations.take(call.id) != nullptr;
  ChangePage page = status ? ChangePage{.refusal = status.message} : call.page.finish(parts_.strand.now());
  for (const WatchEvent& event : page.events)
    given_bytes_ += sizeof event + event.entry.value.size();
  forget(call);
  if (is_unanswered) (*handler)(status.code, std::move(page));
}

void WatchService::forget(Call& call) {
  if (call.has_prefix) {
    Prefix& prefix = prefixes_.at(call.page.prefix());
    --prefix.calls;
    prefix.waiting.erase(call.id);
    prefix.used_at = parts_.strand.now();
    // The next call may find room.
    if (prefix.calls == 0 && (!prefix.buffer || prefix.buffer->state() > PrefixBuffer::State::following)) {
      close(prefix);
      prefixes_.erase(call.page.prefix());
    }
  }
  if (call.is_polling) --polling_calls_;
  calls_.erase(OperationId{call.id});
}

Status WatchService::open(const std::string& text, Prefix& prefix, ClusterSession& session) {
  if (prefix.buffer && prefix.buffer->state() != PrefixBuffer::State::gone &&
      prefix.buffer->range().cluster == session.cluster())
    return {};
  close(prefix);
  const PollGroup::Range range = range_of(text, session);
  const std::uint64_t bytes = range.partitions * replica::bytes_of_feed(text);
  const bool is_many = feeds_ + range.partitions > kFeedsThatAlwaysFit && !replica::has_reserved_place(text);
  if (is_many && feed_bytes_ + bytes > most_feed_bytes_)
    return too_many("MiB for the watched prefixes of one node", most_feed_bytes_ >> 20U);
  std::shared_ptr<PollGroup> group = group_for(range);
  prefix.buffer = std::make_unique<PrefixBuffer>(std::move(group), text, parts_.strand.random(), budget_,
                                                 [this, &prefix] { wake(prefix); });
  feeds_ += range.partitions;
  feed_bytes_ += bytes;
  budget_.share_bytes = budget_.limit_bytes / 2 / prefixes_.size();
  return {};
}

std::shared_ptr<PollGroup> WatchService::group_for(const PollGroup::Range& range) {
  SharedGroup& group = groups_[range];
  if (!group.polls) group.polls = std::make_shared<PollGroup>(parts_, range);
  group.used_at = parts_.strand.now();
  return group.polls;
}

void WatchService::close(Prefix& prefix) {
  if (!prefix.buffer) return;
  feeds_ -= prefix.buffer->range().partitions;
  feed_bytes_ -= prefix.buffer->range().partitions * replica::bytes_of_feed(prefix.buffer->prefix());
  prefix.buffer.reset();
}

void WatchService::wake(Prefix& prefix) {
  if (prefix.waiting.empty()) return;
  if (woken_.empty()) parts_.strand.post([this] { advance_woken(); });
  for (const OperationId id : std::exchange(prefix.waiting, {}))
    woken_.push_back(id);
}

/// Takes only a few calls in one task. So many watchers do not hold up other work, and each copy of a large value
/// is sent before most of the others are made.
void WatchService::advance_woken() {
  given_bytes_ = 0;
  for (std::size_t count = 0; count < kWokenTogether && given_bytes_ < kBytesOfPagesTogether && !woken_.empty();
       ++count) {
    later(woken_.front(), &WatchService::advance)();
    woken_.pop_front();
  }
  if (!woken_.empty()) parts_.strand.post([this] { advance_woken(); });
}

void WatchService::close_unused() {
  const Instant now = parts_.strand.now();
  close_unused_groups(now);
  for (auto at = prefixes_.begin(); at != prefixes_.end();) {
    const bool is_unused = at->second.calls == 0 && now - at->second.used_at >= kPrefixLinger;
    if (is_unused) close(at->second);
    at = is_unused ? prefixes_.erase(at) : std::next(at);
  }
  if (prefixes_.empty() && groups_.empty()) return;
  budget_.share_bytes = budget_.limit_bytes / 2 / std::max<std::size_t>(prefixes_.size(), 1);
  // A quiet prefix may still have the larger share of an earlier time.
  for (const auto& [text, prefix] : prefixes_) {
    if (prefix.buffer) prefix.buffer->trim();
  }
  close_timer_ = parts_.strand.call_later(kPrefixLinger, [this] { close_unused(); });
}

void WatchService::close_unused_groups(Instant now) {
  for (auto& [range, group] : groups_) {
    if (group.polls.use_count() > 1) group.used_at = now;
  }
  std::erase_if(groups_, [now](const auto& group) { return now - group.second.used_at >= kGroupLinger; });
}

std::uint64_t WatchService::now_ms() const {
  return replica::upper_bound_ms(parts_.membership.cluster_time(parts_.strand.now()));
}

}  // namespace dht::node
