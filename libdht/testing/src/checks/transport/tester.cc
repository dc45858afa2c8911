#include "tester.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace dht::testing::checks::transport {
namespace {

constexpr std::array kCallbackNames{"on_request", "on_reply", "on_broken", "on_link_closed"};

constexpr std::size_t index_of(Callback callback) { return static_cast<std::size_t>(callback); }

}  // namespace

Host::Host(TransportSubject& subject, NodeId node, ClusterId cluster) : subject_(subject) {
  TransportSubject::Endpoint endpoint = subject.make_transport();
  require(endpoint.transport != nullptr, "the subject has made no transport");
  identity_ = {node, cluster, endpoint.address};
  transport_ = std::move(endpoint.transport);
  call([this](Transport& transport) { transport.start(identity_, *this); });
}

void Host::call(const std::function<void(Transport&)>& action) {
  std::unique_lock lock(mutex_);
  const auto caller = guarded_.callers.insert(std::this_thread::get_id());
  lock.unlock();
  action(*transport_);
  lock.lock();
  guarded_.callers.erase(caller);
}

SendResult Host::try_send(const Peer& to, Lane lane, Frame frame) {
  SendResult sent;
  call([&](Transport& transport) { sent = transport.send(to, lane, frame); });
  require(sent.error || sent.connection != 0, "`send` returns neither an error nor a connection");
  return sent;
}

std::error_code Host::try_reply(LinkId link, Frame frame) {
  std::error_code error;
  call([&](Transport& transport) { error = transport.reply(link, frame); });
  return error;
}

ConnectionId Host::send(const Peer& to, Lane lane, Frame frame) {
  const SendResult sent = try_send(to, lane, frame);
  require(!sent.error, "`send` has failed: " + sent.error.message());
  return sent.connection;
}

ConnectionId Host::send_with_retries(const Peer& to, Lane lane, Frame frame) {
  SendResult sent = try_send(to, lane, frame);
  subject_.run_until([&] {
    if (sent.error) sent = try_send(to, lane, frame);
    return !sent.error;
  });
  require(!sent.error, "`send` keeps failing: " + sent.error.message());
  return sent.connection;
}

void Host::reply(LinkId link, Frame frame) {
  const std::error_code error = try_reply(link, frame);
  require(!error, "`reply` has failed: " + error.message());
}

void Host::set_identity(NodeId node, ClusterId cluster) {
  identity_.node = node;
  identity_.cluster = cluster;
  call([this](Transport& transport) { transport.set_identity(identity_); });
}

void Host::stop() {
  call([](Transport& transport) { transport.stop(); });
  const std::lock_guard lock(mutex_);
  guarded_.is_stopped = true;
}

void Host::reply_to_all(std::string payload) {
  const std::lock_guard lock(mutex_);
  guarded_.reply = std::move(payload);
}

void Host::set_stalled(bool is_stalled) {
  const std::lock_guard lock(mutex_);
  guarded_.is_stalled = is_stalled;
  resumed_.notify_all();
}

std::size_t Host::count(Callback callback) const {
  const std::lock_guard lock(mutex_);
  return guarded_.calls[index_of(callback)].size();
}

const Received& Host::await(Callback callback, std::size_t index) {
  subject_.run_until([&] { return count(callback) > index; });
  require_no_violation();
  const std::lock_guard lock(mutex_);
  const std::deque<Received>& calls = guarded_.calls[index_of(callback)];
  if (calls.size() > index) return calls[index];
  throw Broken{
      fmt::format("calls of `{}`: expected {}, got {}", kCallbackNames[index_of(callback)], index + 1, calls.size())};
}

void Host::require_no_violation() const {
  const std::lock_guard lock(mutex_);
  require(guarded_.violation.empty(), guarded_.violation);
}

void Host::on_request(const LinkInfo& from, Frame frame) {
  record(Callback::on_request,
         {.link = from, .lane = from.lane, .type = frame.type, .payload = std::string(frame.payload)});
  std::unique_lock lock(mutex_);
  if (!guarded_.reply) return;
  const Frame answer{frame.type, *guarded_.reply};
  lock.unlock();
  static_cast<void>(try_reply(from.link, answer));  // a refusal shows as a missing reply
}

void Host::on_reply(const Peer& from, Lane lane, Frame frame) {
  record(Callback::on_reply, {.peer = from, .lane = lane, .type = frame.type, .payload = std::string(frame.payload)});
}

void Host::on_broken(const Peer& to, Lane lane, ConnectionId connection, std::error_code reason) {
  const bool retries = must_retry_.exchange(false);  // before the check can see this call
  record(Callback::on_broken, {.peer = to, .lane = lane, .connection = connection, .reason = reason});
  if (retries) try_send(to, lane);
}

void Host::on_link_closed(const LinkInfo& link) { record(Callback::on_link_closed, {.link = link, .lane = link.lane}); }

void Host::record(Callback callback, Received received) {
  std::unique_lock lock(mutex_);
  if (std::this_thread::get_id() != check_thread_) resumed_.wait(lock, [this] { return !guarded_.is_stalled; });
  if (guarded_.violation.empty()) guarded_.violation = violation_by(callback, received);
  received.order = guarded_.total++;
  guarded_.calls[index_of(callback)].push_back(std::move(received));
}

std::string_view Host::violation_by(Callback callback, const Received& received) const {
  if (guarded_.is_stopped) return "the receiver was called after `stop`";
  if (guarded_.callers.contains(std::this_thread::get_id()))
    return "the receiver was called inside a call of the transport";
  if (callback == Callback::on_reply) return {};
  if (callback == Callback::on_broken) {
    const auto earlier =
        std::ranges::count(guarded_.calls[index_of(callback)], received.connection, &Received::connection);
    return earlier == 0 ? "" : "`on_broken` was called twice with one ConnectionId";
  }
  for (const Received& closed : guarded_.calls[index_of(Callback::on_link_closed)]) {
    if (closed.link.link == received.link.link) return "a LinkId was used after its `on_link_closed`";
  }
  return received.link.link == 0 ? "a LinkId is zero" : "";
}

TransportTester::~TransportTester() {
  // Transports may share a thread, so no host can stop while another one is stalled.
  for (Host& host : hosts_)
    host.set_stalled(false);
}

void TransportTester::require_no_violation() const {
  for (const Host& host : hosts_)
    host.require_no_violation();
}

const Received& await_break_after_delivery(Host& opener, ConnectionId connection) {
  const Received& broken = opener.await(Callback::on_broken);
  require(broken.connection == connection, "`on_broken` names another connection than `send` did");
  require(broken.reason == Errc::outcome_unknown,
          "a frame was delivered, so `on_broken` must report Errc::outcome_unknown, not: " + broken.reason.message());
  return broken;
}

}  // namespace dht::testing::checks::transport
