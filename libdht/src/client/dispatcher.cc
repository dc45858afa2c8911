#include "client/dispatcher.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "table/time_budget.h"

namespace dht::client {
namespace {

using request::Inquiry;
using std::chrono::milliseconds;
using wire::MessageType;

/// After this time without a reply, the client asks for routes: the primary may have failed.
constexpr milliseconds kOverdue{250};
/// The same for a read that waits for a change. These probes also keep the connection open in a NAT or load balancer.
constexpr milliseconds kOverdueWait{1000};
/// A server that leaves a probe unanswered for this time loses its reads. It doubles each time for a read, because a
/// large reply on a slow network looks like silence.
constexpr milliseconds kSilence{1000};
/// A write at a node that is down is cancelled after this time. A node that stops in order answers sooner, and a
/// cancellation would only hide the outcome.
constexpr milliseconds kStuckWrite{2000};
constexpr std::uint8_t kMostDoublings = 8;
constexpr milliseconds kCheckInterval{125};
/// Each check looks at all requests, so deadlines are only this exact.
constexpr milliseconds kShortestCheckInterval{5};
/// The server's deadline is this much earlier, so that its definite refusal arrives before the client gives up.
constexpr milliseconds kReplyMargin{100};
/// A server waits for a change for the whole time, so the client waits this much longer for the reply.
constexpr milliseconds kLateReply{500};
/// The shortest time between two attempts of a waiting read that its server has ended early.
constexpr milliseconds kPollInterval{1000};
constexpr milliseconds kLongestWireTime{UINT32_MAX};

/// Each attempt has its own number, so that a late reply to an earlier attempt is ignored.
constexpr unsigned kAttemptBits = 16;
std::uint64_t wire_number(OperationId id, const Request& request) { return id << kAttemptBits | request.attempt; }

Instant end_of(const Request& request) {
  return request.waits_for_change ? request.deadline + kLateReply : request.deadline;
}

std::uint32_t server_deadline_ms(const Request& request, Instant now) {
  milliseconds left = std::chrono::ceil<milliseconds>(request.deadline - now);
  if (!request.waits_for_change) left -= std::min(left / 4, kReplyMargin);
  return static_cast<std::uint32_t>(std::clamp(left, milliseconds(1), kLongestWireTime).count());
}

/// True if the server has not applied the request, and takes no further one.
bool has_ceased_to_serve(const wire::ReplyHeader& header) {
  if (header.code == wire::ReplyHeader::Code::done) return false;
  const std::error_code error = header.error_code();
  return header.code == wire::ReplyHeader::Code::wrong_node || error == Errc::stopped || error == Errc::no_cluster ||
         error == Errc::cancelled;
}

bool is_keyed_write(const Request& request) {
  return request.type == MessageType::write || request.type == MessageType::transact;
}

bool is_bound(const Request& request) { return request.affinity && request.affinity->connection != 0; }

/// True if the server has ended a waiting read before its time, because of one of its limits.
bool must_wait_on(const Request& request, const wire::ReplyHeader& header, Instant now) {
  return request.type == MessageType::get && request.waits_for_change && now < request.deadline &&
         (header.error_code() == Errc::unchanged || header.error_code() == Errc::overloaded);
}

}  // namespace

void Dispatcher::Ended::answer() {
  if (reply.empty()) return request.fail(error);
  const MessageType type = request.type == MessageType::write ? MessageType::write_reply : MessageType::transact_reply;
  request.complete({static_cast<std::uint16_t>(type), reply});
}

OperationId Dispatcher::submit(Request&& request, Instant now) {
  const bool is_full = requests_.size() >= options_.max_requests_in_flight ||
                       (!requests_.empty() && bytes_ + request.payload.size() > options_.max_request_bytes);
  // A subscription must not end because of other requests.
  const bool is_exempt = request.type == MessageType::receive || request.type == MessageType::unsubscribe;
  if (is_stopped_ || (is_full && !is_exempt)) {
    ended_.push_back({std::move(request), is_stopped_ ? Errc::stopped : Errc::overloaded});
    return 0;
  }
  request.deadline = now + std::clamp(request.time, milliseconds(0), base::kLongestTime);
  bytes_ += request.counted_bytes = request.payload.size();
  wake_by(std::min(request.deadline, now + kCheckInterval));
  if (request.type == MessageType::publish) publications_.insert(last_id_ + 1);
  route(requests_.emplace_hint(requests_.end(), ++last_id_, std::move(request)), now);
  return last_id_;
}

Link* Dispatcher::choose(Position at, Instant now) {
  const Request& request = at->second;
  if (request.type == MessageType::publish && at->first != *publications_.begin()) {
    Link* const link = requests_.at(*std::prev(publications_.find(at->first))).link;
    return link != nullptr && link->state == Link::State::ready ? link : nullptr;
  }
  if (!is_bound(request)) return pool_.choose(request.key, now);
  Link* const link = pool_.find(request.affinity->server);
  const bool is_same = link != nullptr && link->connection == request.affinity->connection;
  return is_same && link->state == Link::State::ready ? link : nullptr;
}

void Dispatcher::route(Position at, Instant now) {
  Request& request = at->second;
  if (now < request.resend_at) return wake_by(request.resend_at);
  if (request.may_write && now > request.deadline) return;  // `on_timer` is overdue, and will end it
  while (Link* const link = choose(at, now)) {
    if (request.payload.empty()) return end(at, {});
    ++request.attempt;
    wire::RequestHeader header{wire_number(at->first, request), server_deadline_ms(request, now)};
    const bool is_named = request.may_write && is_keyed_write(request);
    if (is_named) header.attempt = {first_attempt_id_ + header.request, pool_.term_of(request.key)};
    wire::overwrite_header(request.payload, header);
    const std::error_code error = pool_.send(*link, request.type, request.payload, now);
    if (error && link->state != Link::State::ready) continue;
    if (error) return end(at, error);
    if (request.affinity) *request.affinity = {link->peer.address, link->connection};
    request.link = link;
    if (is_named) request.named = header.attempt;
    request.sent_in = pool_.cluster();
    request.sent_at = now;
    request.is_recalled = false;
    ++link->in_flight;
    return;
  }
  if (is_bound(request)) return end(at, Errc::not_applied);
  if (pool_.is_refused_everywhere()) return end(at, pool_.failure().code);
  wake_by(std::min(end_of(request), pool_.next_attempt(now)));
}

void Dispatcher::reroute(Instant now) {
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto at = next++;
    Request& request = at->second;
    const bool is_served = request.link != nullptr && request.link->state == Link::State::ready;
    if (request.is_in_doubt()) {
      const bool may_ask = request.named && request.inquiry == Inquiry::none;
      if (may_ask && (!is_served || pool_.term_of(request.key) > request.named.term)) ask_about(at);
      next = std::next(at);
      // A node without a lease holds a write until its deadline. Once cancelled, the write can go elsewhere.
      if (!is_served && request.link != nullptr && !pool_.is_member(*request.link) &&
          now - request.sent_at >= kStuckWrite)
        recall(at, now);
      continue;
    }
    if (is_served) continue;
    take_off_link(request);
    route(at, now);
  }
}

void Dispatcher::recall(Position at, Instant now) {
  Request& request = at->second;
  if (request.link == nullptr || std::exchange(request.is_recalled, true)) return;
  // If this fails, the server ends the request at its deadline.
  static_cast<void>(pool_.send(*request.link, MessageType::cancel,
                               wire::encode(wire::RequestHeader{wire_number(at->first, request)}), now));
}

void Dispatcher::cancel(OperationId id, Instant now) {
  const auto at = requests_.find(id);
  if (at == requests_.end()) return;
  if (!at->second.waits_for_change || at->second.type == MessageType::changes) recall(at, now);
  end(at, at->second.given_up(Errc::cancelled));
}

Dispatcher::Requests::node_type Dispatcher::on_reply(const Address& from, Frame frame, Instant now) {
  const auto header = wire::decode_reply_header(frame.payload);
  const MessageType type{frame.type};
  if (!header || type == MessageType::routes_reply || type == MessageType::goodbye) {
    Link* const link = pool_.find(from);
    if (link == nullptr || link->state == Link::State::closed) return {};
    link->has_new_input = true;
    if (!header) {
      abandon(*link, {Errc::incompatible, "has sent a malformed reply"}, true, now);
    } else if (type == MessageType::routes_reply) {
      pool_.on_routes(*link, frame.payload, now);
    } else if (header->request == link->greeting) {
      abandon(*link, {Errc::unreachable, "is stopping, or needs the connection for another client"}, false, now);
    }
    reroute(now);
    return {};
  }
  const auto at = requests_.find(header->request >> kAttemptBits);
  if (at == requests_.end() || at->second.link == nullptr || wire_number(at->first, at->second) != header->request)
    return {};
  Link& link = *at->second.link;
  link.has_new_input = true;
  if (has_ceased_to_serve(*header)) {
    on_refusal(at, now);
    return {};
  }
  if (must_wait_on(at->second, *header, now)) {
    at->second.resend_at = std::min(at->second.sent_at + kPollInterval, at->second.deadline);
    take_off_link(at->second);
    route(at, now);
    return {};
  }
  if (header->revision > pool_.revision()) pool_.probe(link, kShortestCheckInterval, now);
  // Behind a load balancer, only a new connection leads to a better node.
  if (!link.is_node_ready && header->error_code() == Errc::not_applied)
    pool_.drain(link, {Errc::not_applied, "has no contact with a majority of the voters"}, now);
  if (at->second.asks_about != 0) {
    on_answer(at, frame, now);
    return {};
  }
  if (header->error != 0 && at->second.named && on_failed_attempt(at, header->error_code(), now)) return {};
  return remove(at);
}

void Dispatcher::on_answer(Position at, Frame frame, Instant now) {
  const bool is_answer = MessageType{frame.type} == MessageType::outcome_reply;
  const auto reply = is_answer ? request::decode_reply<request::FindOutcome>(frame.payload) : std::nullopt;
  const std::error_code error = reply ? reply->header.error_code() : Errc::corrupt;
  if (error == Errc::overloaded || error == Errc::not_applied) {
    at->second.resend_at = now + kCheckInterval;
    return take_off_link(at->second);
  }
  take_outcome(remove(at).mapped(), reply && !error ? reply->result : request::Outcome{}, now);
}

bool Dispatcher::on_failed_attempt(Position at, std::error_code error, Instant now) {
  Request& write = at->second;
  const bool is_fenced = error == Errc::not_applied && write.inquiry != Inquiry::none;
  if (error != Errc::outcome_unknown && error != wire::kWrongTerm && !is_fenced) return false;
  wake_by(now + kShortestCheckInterval);
  if (error == Errc::outcome_unknown) {
    lose_reply(at);
    return true;
  }
  if (error == wire::kWrongTerm) pool_.probe(*write.link, {}, now);
  take_back(write);
  return true;
}

void Dispatcher::ask_about(Position at) {
  Request& write = at->second;
  if (!write.named || write.inquiry != Inquiry::none) return;
  write.inquiry = Inquiry::open;
  Request question = make_request(request::FindOutcome{write.key, write.named}, {}, nullptr);
  question.deadline = write.deadline;
  question.named = write.named;
  question.asks_about = at->first;
  requests_.emplace_hint(requests_.end(), ++last_id_, std::move(question));
}

void Dispatcher::lose_reply(Position at) {
  ask_about(at);
  at->second.inquiry == Inquiry::open ? take_off_link(at->second) : end(at, Errc::outcome_unknown);
}

/// The write comes before its question in `requests_`, so a loop that is at the question may go on.
void Dispatcher::take_outcome(const Request& question, const request::Outcome& outcome, Instant now) {
  const auto at = requests_.find(question.asks_about);
  if (at == requests_.end() || at->second.named != question.named) return;
  Request& write = at->second;
  write.inquiry = Inquiry::closed;
  if (outcome.state == request::Outcome::State::applied) {
    ended_.push_back({std::move(remove(at).mapped()), {}, outcome.reply()});
  } else if (outcome.proves_absence(now - write.sent_at) && question.sent_in == write.sent_in) {
    take_back(write);
    route(at, now);  // the timer would look at all requests for each answer
  } else if (write.link == nullptr) {
    ended_.push_back({std::move(remove(at).mapped()), Errc::outcome_unknown});
  }
}

void Dispatcher::take_back(Request& request) {
  take_off_link(request);
  if (request.may_write) request.named = {};
  request.inquiry = Inquiry::none;
}

void Dispatcher::on_refusal(Position at, Instant now) {
  Link& link = *at->second.link;
  const bool was_ready = link.state == Link::State::ready;
  pool_.drain(link, {Errc::unreachable, "has ceased to serve"}, now);
  take_back(at->second);
  was_ready ? reroute(now) : route(at, now);
}

void Dispatcher::on_broken(const Address& server, ConnectionId connection, Status cause, Instant now) {
  Link* const link = pool_.find(server);
  if (link == nullptr || link->connection != connection) return;
  abandon(*link, std::move(cause), true, now);
  reroute(now);
}

void Dispatcher::abandon(Link& link, Status cause, bool may_have_written, Instant now) {
  pool_.drain(link, std::move(cause), now);
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto at = next++;
    if (at->second.link != &link) continue;
    may_have_written && at->second.may_write ? lose_reply(at) : take_back(at->second);
  }
}

void Dispatcher::on_timer(Instant now) {
  wake_at_ = kNever;
  pool_.check(now);
  const std::error_code no_reply = pool_.has_ready_link() ? Errc::not_applied : pool_.failure().code;
  watch_links(now);
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto at = next++;
    if (now < end_of(at->second)) continue;
    if (at->second.may_write) recall(at, now);  // it may wait in the socket of a paused server
    end(at, at->second.given_up(no_reply));
  }
  reroute(now);
  for (const auto& [id, request] : requests_)
    wake_by(std::min(end_of(request), now + kCheckInterval));
  wake_at_ = std::max(wake_at_, now + kShortestCheckInterval);
}

/// Probes the links with overdue requests, and drains those that stay silent.
void Dispatcher::watch_links(Instant now) {
  struct Watch {
    Link* link = nullptr;
    Duration pause = Duration::max();
    std::uint8_t doublings = 0;
  };
  std::vector<Watch> watches;
  for (const auto& [id, request] : requests_) {
    if (request.link == nullptr || request.link->state != Link::State::ready) continue;
    auto watch = std::ranges::find(watches, request.link, &Watch::link);
    if (watch == watches.end()) watch = watches.insert(watch, {request.link});
    const Duration overdue = request.waits_for_change ? kOverdueWait : kOverdue;
    // With short deadlines no request would ever be overdue.
    if (now >= std::min(request.sent_at + overdue, end_of(request))) watch->pause = std::min(watch->pause, overdue);
    watch->doublings = std::max(watch->doublings, request.silence_timeouts);
  }
  for (const Watch& watch : watches) {
    Link& link = *watch.link;
    if (ServerPool::silence_of(link, now) >= kSilence * (1 << watch.doublings)) {
      for (auto& [id, request] : requests_) {
        if (request.link == &link && request.silence_timeouts < kMostDoublings) ++request.silence_timeouts;
      }
      pool_.drain(link, {Errc::unreachable, "has ceased to answer"}, now);
    } else if (watch.pause != Duration::max()) {
      pool_.probe(link, watch.pause, now);
      const bool is_suspect =
          watch.pause == kOverdue || !link.is_node_ready || ServerPool::silence_of(link, now) >= kOverdue;
      if (is_suspect) pool_.get_second_opinion(link, kOverdue, now);
    }
  }
}

void Dispatcher::stop() {
  is_stopped_ = true;
  while (!requests_.empty())
    end(requests_.begin(), requests_.begin()->second.given_up(Errc::stopped));
}

void Dispatcher::take_off_link(Request& request) {
  if (request.link != nullptr) pool_.release(*std::exchange(request.link, nullptr));
}

Dispatcher::Requests::node_type Dispatcher::remove(Position at) {
  take_off_link(at->second);
  bytes_ -= at->second.counted_bytes;
  publications_.erase(at->first);
  return requests_.extract(at);
}

void Dispatcher::end(Position at, std::error_code error) {
  if (at->second.asks_about != 0) return take_outcome(remove(at).mapped(), {}, {});
  ended_.push_back({std::move(remove(at).mapped()), error});
}

}  // namespace dht::client
