#include "node/watch/watch_service.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/handler_scope.h"

namespace dht::node {
namespace {

constexpr std::size_t kMostWatchers = 16384;
/// A prefix without a hash tag has a poll for each partition.
constexpr std::size_t kMostPolls = 65536;
constexpr std::size_t kMostPrefixes = 4096;
constexpr std::size_t kWokenTogether = 16;
constexpr std::size_t kBytesOfPagesTogether = std::size_t{256} << 10U;
/// The polls of a prefix go on for at least this time after its last call, because its watchers ask again.
constexpr Duration kPrefixLinger = std::chrono::seconds(5);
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

PrefixReader::Range range_of(std::string_view prefix, ClusterSession& session) {
  if (const auto only = session.table().only_partition_of(prefix)) return {session.cluster(), *only, 1};
  return {session.cluster(), 0, session.table().size()};
}

}  // namespace

OperationId WatchService::read(const ChangeQuery& query, ChangePageHandler handler, Status refusal) {
  std::optional<wire::WatchCursor> cursor;
  if (!refusal) refusal = wire::read_position(query, cursor);
  if (refusal) {
    base::HandlerScope::give([handler = std::move(handler), refusal = std::move(refusal)]() mutable {
      handler(refusal.code, {.refusal = std::move(refusal.message)});
    });
    return 0;
  }
  const Instant now = parts_.strand.now();
  const auto wait = std::clamp(query.wait, std::chrono::milliseconds(0), kLongestPageWait);
  const OperationId id = parts_.operations.next_id();
  auto call = std::make_unique<Call>(Call{.id = id,
                                          .cluster = parts_.current_session()->cluster(),
                                          .page = PageReader(query, cursor),
                                          .may_raise_protocol = query.may_raise_protocol,
                                          .wait_until = now + wait,
                                          .fail_at = now + std::clamp(query.deadline, wait, kLongestTime),
                                          .handler = std::make_shared<ChangePageHandler>(std::move(handler))});
  // The call's own timer fires first, and gives a better message.
  const Instant deadline = call->fail_at + std::chrono::seconds(1);
  const auto on_error = [this, id, handler = call->handler](std::error_code error) {
    parts_.strand.post(later(id, &WatchService::forget));
    (*handler)(error, {});
  };
  if (parts_.begin_call(id, deadline, on_error) == 0) return 0;
  parts_.strand.post([this, call = std::move(call)]() mutable { begin(std::move(call)); });
  return id;
}

void WatchService::begin(std::unique_ptr<Call> call) {
  const OperationId id = call->id;
  if (!parts_.operations.visit(id, [](Operation&) {})) return;
  Call& added = *calls_.emplace(id, std::move(call)).first->second;
  if (calls_.size() <= kMostWatchers) return advance(added);
  finish(added, {Errc::overloaded, fmt::format("The watch was refused, because this node has {} watchers. Use another "
                                               "node, or share one watch in your program.",
                                               kMostWatchers)});
}

Function<void()> WatchService::later(OperationId id, void (WatchService::*step)(Call&)) {
  return [this, id, step] {
    if (const auto found = calls_.find(id); found != calls_.end()) (this->*step)(*found->second);
  };
}

void WatchService::raise_protocol(Call& call) {
  if (!std::exchange(call.may_raise_protocol, false)) {
    return finish(
        call, {Errc::incompatible,
               "The cluster is not prepared for watches. That ends the option of going back to release 0.2.0, "
               "so a token that may only read, a foreign web page and HEAD cannot do it. Run 'dht raise-protocol'."});
  }
  parts_.membership.raise_protocol([this, id = call.id](Status status) {
    parts_.strand.post([this, id, status = std::move(status)] {
      if (const auto found = calls_.find(id); found != calls_.end())
        status ? finish(*found->second, status) : advance(*found->second);
    });
  });
}

void WatchService::advance(Call& call) {
  const auto session = parts_.current_session();
  if (session->cluster() != call.cluster)
    return finish(call, {Errc::not_applied, "This node has joined or left a cluster meanwhile. Try again."});
  if (!call.has_prefix && session->map()->least_protocol < kWatchProtocol) return raise_protocol(call);
  Prefix* const prefix = find_or_open(call, *session);
  if (prefix == nullptr && prefixes_.size() >= kMostPrefixes)
    return finish(call, too_many("watched prefixes on one node", kMostPrefixes));
  if (prefix == nullptr) {
    return finish(call,
                  too_many("watched partitions on one node (a prefix without a hash tag watches all)", kMostPolls));
  }
  PrefixReader& reader = *prefix->reader;
  if (reader.state() == PrefixReader::State::too_many_feeds)
    return finish(call, too_many("watched prefixes in one partition", replica::kMostFeeds));
  if (reader.state() == PrefixReader::State::opening) return wait(call, *prefix, call.fail_at);
  switch (call.page.advance(reader, now_ms())) {
    case PageReader::Need::nothing:
      return finish(call);
    case PageReader::Need::poll:
      return poll(call, reader);
    case PageReader::Need::refresh:
      return wait(call, *prefix, call.fail_at);
    case PageReader::Need::changes:
      const Instant now = parts_.strand.now();
      if (now < call.wait_until) return wait(call, *prefix, call.wait_until);
      const bool is_silent = now - call.page.confirmed_at().value_or(now) > kLongestSilence;
      return finish(call, is_silent ? unanswered() : Status{});
  }
}

void WatchService::poll(Call& call, const PrefixReader& reader) {
  // On a slow network, or behind a failover, a page with what is there beats an error.
  if (parts_.strand.now() >= call.fail_at) return time_out(call);
  call.timer = parts_.strand.call_later(call.fail_at - parts_.strand.now(), later(call.id, &WatchService::time_out));
  parts_.poll(call.cluster, call.page.partition(), call.page.request(reader), call.fail_at,
              [this, id = call.id](std::error_code error, const wire::PollAnswer& answer) {
                const auto found = calls_.find(id);
                if (found == calls_.end()) return;
                if (error) return time_out(*found->second);
                found->second->page.take(answer, now_ms());
                advance(*found->second);
              });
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

void WatchService::finish(Call& call, const Status& status) {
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
    if (prefix.calls == 0 && prefix.reader->state() > PrefixReader::State::following)
      prefixes_.erase(call.page.prefix());
  }
  calls_.erase(OperationId{call.id});
}

WatchService::Prefix* WatchService::find_or_open(Call& call, ClusterSession& session) {
  const std::string& text = call.page.prefix();
  auto found = prefixes_.find(text);
  if (found == prefixes_.end()) {
    std::size_t polls = range_of(text, session).partitions;
    for (const auto& [other_text, other] : prefixes_)
      polls += other.reader->range().partitions;
    if (polls > kMostPolls || prefixes_.size() >= kMostPrefixes) return nullptr;
    found = prefixes_.try_emplace(text).first;
    buffer_bytes_ = all_buffer_bytes_ / prefixes_.size();
    if (prefixes_.size() == 1) close_timer_ = parts_.strand.call_later(kPrefixLinger, [this] { close_unused(); });
  }
  Prefix& prefix = found->second;
  if (!std::exchange(call.has_prefix, true)) ++prefix.calls;
  if (!prefix.reader || prefix.reader->state() == PrefixReader::State::gone ||
      prefix.reader->range().cluster != session.cluster()) {
    prefix.reader = std::make_shared<PrefixReader>(parts_, text, range_of(text, session), buffer_bytes_,
                                                   [this, text] { wake(text); });
    prefix.reader->start();
  }
  return &prefix;
}

void WatchService::wake(const std::string& prefix) {
  const bool was_idle = woken_.empty();
  for (const OperationId id : std::exchange(prefixes_.at(prefix).waiting, {}))
    woken_.push_back(id);
  if (was_idle && !woken_.empty()) parts_.strand.post([this] { advance_woken(); });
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
  std::erase_if(prefixes_, [now](const auto& item) {
    return item.second.calls == 0 && now - item.second.used_at >= kPrefixLinger;
  });
  if (prefixes_.empty()) return;
  buffer_bytes_ = all_buffer_bytes_ / prefixes_.size();
  // A quiet prefix may still have the larger share of an earlier time.
  for (const auto& [text, prefix] : prefixes_)
    prefix.reader->trim();
  close_timer_ = parts_.strand.call_later(kPrefixLinger, [this] { close_unused(); });
}

std::uint64_t WatchService::now_ms() const {
  return replica::upper_bound_ms(parts_.membership.cluster_time(parts_.strand.now()));
}

}  // namespace dht::node
