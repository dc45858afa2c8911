#include "listener/worker.h"

#include <cerrno>
#include <string>
#include <thread>
#include <utility>

#include <asio/defer.hpp>
#include <asio/error.hpp>
#include <asio/post.hpp>
#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "listener/connection.h"
#include "listener/syn_filter.h"
#include "net/clock.h"
#include "net/descriptors.h"

namespace dhtd::listener {
namespace {

using asio::ip::tcp;

constexpr std::size_t kReadBuffer = 256u * 1024;
/// The most connections that are accepted together. Then requests get their turn.
constexpr unsigned kMostAccepted = 64;
/// After this many connections the loop runs its other tasks, such as the messages of other members.
constexpr std::size_t kTurnsInStep = 64;
/// Without a limit the kernel buffers megabytes for each client that does not read. A few thousand of them then use up
/// the machine's memory for TCP, and the connections to other members stall.
constexpr int kMostUnsentKernelBytes = 128 * 1024;
/// A TLS handshake costs as much as a hundred requests, and anybody can ask for one.
constexpr std::size_t kHandshakesInStep = 4;
constexpr std::size_t kLeastUnauthenticated = 256;
/// How long a worker stops accepting after an error, or when the limit of connections is reached.
constexpr std::chrono::milliseconds kAcceptPause{100};
/// When the server stops, answers say `Connection: close` for this long before idle connections are closed. Most
/// clients send a request in this time, and then disconnect. Clients that are already connecting are still accepted.
constexpr std::chrono::milliseconds kFarewell{250};
/// An idle subscriber is never closed to make room, so only a probe frees the place of one whose machine has gone.
constexpr int kKeepAliveIdleSeconds = 300;
/// The most connections that are examined to find an idle one. A longer search would make each new client expensive
/// while most connections are busy.
constexpr unsigned kMostExamined = 128;
/// What a new connection counts for. With more, a burst of new clients would wait for several rounds of the others.
constexpr std::chrono::microseconds kFirstTurnCost{20};
/// By default Linux lets a thread sleep this much longer than the thread asks for.
constexpr std::chrono::microseconds kTimerSlack{50};
/// By default Linux repeats the SYN-ACK of a new connection for this long.
constexpr std::chrono::seconds kLongestTcpHandshake{64};

tcp_info read_tcp_info(int handle) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(handle, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info : tcp_info{};
}

/// Linux reports the length of a listening socket's queue in this field, as `ss` shows it.
std::size_t count_waiting_connections(tcp::acceptor& acceptor) {
  return read_tcp_info(acceptor.native_handle()).tcpi_unacked;
}

/// True if the client disconnected before it was accepted, or if no client waits. Neither is a failure of the server.
bool is_client_gone(std::error_code error) {
  return error == asio::error::connection_aborted || error == asio::error::connection_reset ||
         error == asio::error::interrupted || error == asio::error::try_again || error == asio::error::would_block;
}

}  // namespace

Worker::Worker(asio::io_context& loop, SharedWorkerState& service)
    : loop_(loop),
      service_(service),
      next_visited_(connections_.end()),
      pacer_(service.options.max_batching_delay),
      read_buffer_(kReadBuffer),
      sweep_timer_(loop),
      farewell_(loop),
      pulse_(std::make_shared<dht::base::LoopPulse>()),
      pulse_timer_(loop) {
  pulse_->last = dht::net::read_clock();
  DHT_ASSERT(poller_ != nullptr);
  service_.accepting_workers.fetch_add(1, std::memory_order_relaxed);
}

Worker::~Worker() {
  for (ListeningSocket& door : doors_)
    dht::net::close_socket(door.acceptor);
  while (!connections_.empty())
    connections_.front()->close();
}

void Worker::add(std::vector<tcp::acceptor> acceptors, Protocols protocols) {
  protocols_.push_back(std::move(protocols));
  for (tcp::acceptor& acceptor : acceptors) {
    acceptor.native_non_blocking(true);
    // Send each answer without delay, since it is written as a whole. Accepted sockets inherit this option.
    acceptor.set_option(tcp::no_delay(true));
    setsockopt(acceptor.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kMostUnsentKernelBytes, sizeof(int));
    acceptor.set_option(asio::socket_base::keep_alive(true));
    setsockopt(acceptor.native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &kKeepAliveIdleSeconds, sizeof(int));
    doors_.emplace_back(std::move(acceptor), protocols_.back());
  }
}

void Worker::start() {
  renew_pulse();
  for (ListeningSocket& door : doors_)
    accept(door);
  schedule_sweep();
}

/// The next step runs after the handlers that are ready now, so that their connections can join it, too.
void Worker::join_round(Connection& connection) {
  if (!std::exchange(is_serving_, true)) poller_->last_in_turn([this] { run_step(); });
  if (connection.may_shake_hands()) return handshakes_.push_back(&connection);
  const dht::base::Tenant tenant = connection.flow().tenant;
  const std::chrono::nanoseconds cost = connection.has_had_turn() ? connection.expected() : kFirstTurnCost;
  const bool is_guess = connection.is_unpredictable();
  waiting_.push(&connection, tenant, cost.count(), is_guess);
}

/// The loop polls the sockets before it runs a posted task, but runs the sockets' handlers after that task. So only the
/// second task finds the connections whose input has arrived until now.
void Worker::schedule_step_after_poll() {
  asio::post(loop_, [this] { asio::post(loop_, [this] { run_step(); }); });
}

void Worker::choose_step() {
  if (turns_left_ == 0) {
    turns_left_ = waiting_.size();
    pacer_.begin_round(RoundPacer::Clock::now());
  }
  TurnAccount::Duration expected{};
  for (; turns_left_ > 0 && step_.size() < kTurnsInStep && expected < dht::base::TimeSlice::kLength; --turns_left_)
    expected += step_.emplace_back(waiting_.pop())->expected();
  for (std::size_t taken = 0; taken < kHandshakesInStep && !handshakes_.empty(); ++taken) {
    step_.push_back(handshakes_.front());
    handshakes_.pop_front();
  }
}

void Worker::run_step() {
  is_serving_ = !waiting_.empty() || !handshakes_.empty();
  if (!is_serving_) return;
  turns_.begin_step();
  choose_step();
  for (Connection* connection : step_)
    connection->receive();
  for (Connection* connection : step_)
    connection->take();
  handle_batches();
  for (Connection* connection : step_)
    connection->end_round(pacer_);
  turns_.end_step();
  for (Connection* connection : step_)
    connection->leave_step();
  for (const Protocols& of_port : protocols_) {
    for (const std::unique_ptr<Protocol>& protocol : of_port)
      protocol->meter().end_step();
  }
  step_.clear();
  if (!closed_.empty()) release_closed();
  if (!waiting_.empty() || !handshakes_.empty()) return schedule_step_after_poll();
  is_serving_ = pacer_.is_pacing();
  // The transport defers its writes. A deferred pause runs after them, so this round's peer messages do not wait.
  if (is_serving_) asio::defer(loop_, [this] { pause_between_rounds(); });
}

/// A connection's destructor may wake other closed connections.
void Worker::release_closed() {
  for (std::shared_ptr<Connection>& connection : std::exchange(closed_, {})) {
    if (connection->has_turn_pending()) closed_.push_back(std::move(connection));
  }
}

/// Blocks the thread: a loop that waits for a timer would still wake for each request.
void Worker::pause_between_rounds() {
  const auto pause = pacer_.pause(RoundPacer::Clock::now());
  if (pause > kTimerSlack) std::this_thread::sleep_for(pause - kTimerSlack);
  schedule_step_after_poll();
}

void Worker::handle_batches() {
  for (const Protocols& of_port : protocols_) {
    for (const std::unique_ptr<Protocol>& protocol : of_port)
      protocol->handle_batch();
  }
}

void Worker::accept(ListeningSocket& door) {
  door.acceptor.async_wait(tcp::acceptor::wait_read, [this, &door](std::error_code error) {
    if (error != asio::error::operation_aborted) on_acceptable(door, error);
  });
}

void Worker::on_acceptable(ListeningSocket& door, std::error_code error) {
  if (!door.acceptor.is_open()) return;
  if (!error && !accept_waiting(door, error)) return pause(door);
  if (!error || is_client_gone(error)) return accept(door);
  const bool lacks_descriptor = error == asio::error::no_descriptors || error.value() == ENFILE;
  if (lacks_descriptor && close_longest_idle(service_.connections)) return accept(door);
  log(service_.accept_failures, dht::LogLevel::error,
      fmt::format("cannot accept new connections at the moment: {}; existing connections are served", error.message()));
  pause(door);
}

/// Stops accepting for a short time. New connections wait in the kernel.
void Worker::pause(ListeningSocket& door) {
  door.pause.expires_after(kAcceptPause);
  door.pause.async_wait([this, &door](std::error_code stopped) {
    if (!stopped) on_acceptable(door, {});
  });
}

/// Accepts up to `kMostAccepted` connections. `error` is the first error, or would_block if no more connections wait.
/// Returns false if the limit of connections is reached.
bool Worker::accept_waiting(ListeningSocket& door, std::error_code& error) {
  error.clear();
  for (unsigned count = 0; count < kMostAccepted; ++count) {
    if (!door.accepted) {
      SocketHandle socket = SocketHandle::accept(door.acceptor, error);
      if (error) return true;
      door.accepted.emplace(std::move(socket));
    }
    if (!make_room_for_unauthenticated() || !take_place(service_.connections)) return false;
    admit(*std::move(door.accepted), door);
    door.accepted.reset();
  }
  return true;
}

void Worker::admit(SocketHandle socket, ListeningSocket& door) {
  // A pause may have swallowed the client's last packet of the handshake, and the request behind it.
  const bool has_late_handshake =
      long_stall_ != dht::Duration{0} && read_tcp_info(socket.handle()).tcpi_total_retrans != 0;
  const auto connection = std::make_shared<Connection>(std::move(socket), *this, door.protocols);
  connection->set_place(connections_.insert(connections_.begin(), connection));
  if (door.stalled_connections != 0) {
    connection->note_stall(door.stall);
    door.stalled_connections = std::min(door.stalled_connections - 1, count_waiting_connections(door.acceptor));
  } else if (has_late_handshake) {
    connection->note_stall(long_stall_);
  }
  connection->start();
  if (finishing_) connection->announce_end();
}

bool Worker::take_client_place() {
  if (take_place(service_.clients)) return true;
  access().audit().count_refusal(access::RefusalReason::too_many_connections);
  log(service_.turned_away, dht::LogLevel::warning,
      fmt::format("refusing new clients: {} connections are in use, which is the limit (option --max-connections). "
                  "Operators and other members are still served",
                  service_.clients.most()));
  return false;
}

/// Counts one more connection. At the limit, first closes an idle connection of this worker. If this worker has none,
/// asks the other workers to close an idle connection, and returns false. A later attempt can then succeed.
bool Worker::take_place(ConnectionQuota& places) {
  while (!places.take()) {
    if (close_longest_idle(places)) continue;
    ask_other_workers();
    return false;
  }
  return true;
}

/// Closes the longest idle connection of this worker that `places` counts. Returns false if none was found.
bool Worker::close_longest_idle(const ConnectionQuota& places) {
  const bool only_clients = &places == &service_.clients;
  // An unauthenticated connection is closed first, so that a flood cannot displace authenticated clients.
  if (!only_clients && !unauthenticated_.empty()) return close_oldest_unauthenticated();
  unsigned examined = 0;
  for (auto at = connections_.rbegin(); at != connections_.rend() && examined < kMostExamined; ++at, ++examined) {
    Connection& connection = **at;
    if ((only_clients && !connection.is_client()) || !connection.is_idle()) continue;
    log(service_.idle_closed, dht::LogLevel::info,
        fmt::format("closing idle connections, the longest idle first, to make room for new ones: {} are open",
                    service_.connections.taken()));
    connection.evict();
    return true;
  }
  return false;
}

void Worker::ask_other_workers() {
  for (Worker* other : service_.workers) {
    if (other == this || other->was_asked_.exchange(true)) continue;
    asio::post(other->loop_, [other] {
      other->was_asked_ = false;
      for (const ConnectionQuota* places : {&other->service_.clients, &other->service_.connections}) {
        if (places->taken() >= places->most()) other->close_longest_idle(*places);
      }
    });
  }
}

void Worker::note_active(Connection& connection) {
  connections_.splice(connections_.begin(), connections_, connection.place());
}

void Worker::remove(Connection& connection) {
  if (next_visited_ == connection.place()) ++next_visited_;
  connections_.erase(connection.place());
  service_.connections.give_back();
  if (connection.is_client()) service_.clients.give_back();
}

/// Connections that are not authenticated get a tenth of all places. Returns false if a new one must wait.
bool Worker::make_room_for_unauthenticated() {
  const std::size_t most = std::max(kLeastUnauthenticated, service_.clients.most() / 10 / service_.workers.size());
  return unauthenticated_.size() < most || close_oldest_unauthenticated();
}

bool Worker::close_oldest_unauthenticated() {
  Connection& oldest = *unauthenticated_.front();
  if (!oldest.has_had_its_chance()) return false;
  oldest.close_unauthenticated("closed, because too many connections are not authenticated");
  return true;
}

void Worker::upgraded(tcp::socket socket, std::string_view leftover, std::unique_ptr<dht::TlsSession> tls) {
  service_.upgrade(std::move(socket), leftover, std::move(tls));
}

void Worker::refused(std::string_view client, std::string_view reason) {
  access().audit().count_refusal(access::RefusalReason::malformed);
  log(service_.refusals, dht::LogLevel::warning,
      fmt::format("refusing requests or closing connections; the first came from {}: {}", client, reason));
}

/// Until this call, the pulse itself tells all operations of a stall.
void Worker::renew_pulse() {
  const dht::Instant now = dht::net::read_clock();
  const dht::Duration missed_before = std::exchange(missed_time_, service_.options.missed_time->load());
  const dht::Duration stall = pulse_->stall_at(now) + (missed_time_ - missed_before);
  if (stall != dht::Duration{0}) note_stall(stall, now);
  if (now - long_stall_ended_ > kLongestTcpHandshake) long_stall_ = {};
  pulse_->last = now;
  pulse_timer_.expires_after(dht::base::LoopPulse::kInterval);
  pulse_timer_.async_wait([this](std::error_code stopped) {
    if (!stopped) renew_pulse();
  });
}

void Worker::note_stall(dht::Duration stall, dht::Instant now) {
  for (const auto& connection : connections_)
    connection->note_stall(stall);
  for (ListeningSocket& door : doors_) {
    door.stall = door.stalled_connections != 0 ? door.stall + stall : stall;
    door.stalled_connections = count_waiting_connections(door.acceptor) + (door.accepted ? 1 : 0);
  }
  if (stall < dht::base::LoopPulse::kLongStall) return;
  long_stall_ = stall;
  long_stall_ended_ = now;
  if (connections_.empty()) return;
  log(service_.long_stalls, dht::LogLevel::warning,
      fmt::format("ending client connections, because this node was paused or overloaded for {:.1f} s, and they could "
                  "still deliver old writes. Requests that have arrived are answered, and clients may connect again",
                  std::chrono::duration<double>(stall).count()));
}

void Worker::schedule_sweep() {
  sweep_timer_.expires_after(service_.options.timeouts.sweep_period());
  sweep_timer_.async_wait([this](std::error_code stopped) {
    if (stopped) return;
    unswept_.assign(connections_.rbegin(), connections_.rend());
    sweep();
  });
}

/// Takes several steps, because it may close many connections that hold much memory.
void Worker::sweep() {
  for (dht::base::TimeSlice slice; !unswept_.empty(); unswept_.pop_back()) {
    if (slice.is_over()) return asio::post(loop_, [this] { sweep(); });
    if (const auto connection = unswept_.back().lock(); connection) connection->sweep();
  }
  recorder_->tick();
  schedule_sweep();
}

void Worker::for_each_connection(void (Connection::*action)()) {
  for (next_visited_ = connections_.begin(); next_visited_ != connections_.end();) {
    const auto connection = *next_visited_++;  // the action may remove this connection and others from the list
    (*connection.*action)();
  }
}

void Worker::stop_accepting() {
  for (ListeningSocket& door : doors_) {
    std::error_code error;
    bool has_place = true;
    do {
      has_place = accept_waiting(door, error);
    } while (has_place && (!error || (is_client_gone(error) && error != asio::error::would_block)));
    dht::net::close_socket(door.acceptor);
    door.pause.cancel();
    door.accepted.reset();
  }
  service_.accepting_workers.fetch_sub(1, std::memory_order_relaxed);
}

void Worker::finish() {
  finishing_ = true;
  for (ListeningSocket& door : doors_)
    drop_syns(door.acceptor);
  for (const auto& connection : connections_)
    connection->announce_end();
  farewell_.expires_after(kFarewell);
  farewell_.async_wait([this](std::error_code stopped) {
    if (stopped) return;
    stop_accepting();
    for_each_connection(&Connection::finish);
  });
}

void Worker::stop_taking_requests() {
  for (ListeningSocket& door : doors_)
    dht::net::close_socket(door.acceptor);
  for_each_connection(&Connection::stop_taking_requests);
}

void Worker::log(dht::base::LogBudget& budget, dht::LogLevel level, std::string line) const {
  budget.write(service_.options.log, std::chrono::steady_clock::now().time_since_epoch(), level, std::move(line));
}

}  // namespace dhtd::listener
