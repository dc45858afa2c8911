#include "listener/connection.h"

#include <algorithm>
#include <utility>

#include <asio/error.hpp>
#include <asio/post.hpp>

#include <dht/asio.h>

#include "base/assert.h"
#include "listener/worker.h"
#include "net/clock.h"

namespace dhtd::listener {

Connection::Connection(SocketHandle socket, Worker& worker, std::span<const std::unique_ptr<Protocol>> protocols)
    : worker_(worker),
      login_(worker.access(), {.address = socket.remote().address().to_string(),
                               .is_loopback = dht::is_loopback(socket.remote().address())}),
      client_(std::make_shared<activity::Client>(worker.recorder(), login_.account(), login_.origin().address,
                                                 socket.remote().port())),
      memory_(worker.memory(), worker.access().audit()),
      socket_(worker.poller(), socket.release()),
      stream_(socket_, worker.options().tls.get()),
      protocol_(protocols.front().get()),
      other_protocols_(protocols.subspan(1)),
      session_(protocol_->open(*this)) {
  set_flow(client_);
  watch_stalls();
}

void Connection::start() {
  protocol_->meter().add_connections(1);
  client_->open(*this, protocol_->meter().protocol());
  track_authentication();
  if (socket_.watch([self = shared()] {
        self->readable_ = true;
        if (self->socket_.has_peer_closed()) self->client_->has_hung_up = true;
        self->join_round();
      })) {
    close();
  }
}

// Input.

void Connection::join_round() {
  if (std::exchange(in_round_, true) || is_in_step_) return;
  if (!open_) worker_.keep_for_turn(shared());
  worker_.join_round(*this);
}

/// The place in the next round depends on the cost of this turn.
void Connection::leave_step() {
  end_turn();
  is_in_step_ = false;
  if (!open_) client_->close();  // only now the CPU time of its last turn is known
  if (in_round_) worker_.join_round(*this);
}

void Connection::receive() {
  in_round_ = false;
  is_in_step_ = true;
  advancing_ = true;  // `end_round` writes the answers, so they need not wake the connection
  if (!open_) return;
  if (lingering_) return linger_read();
  if (read_ahead_timer_) return read_ahead();
  // Do not read while there is leftover input: `advance` parses the leftover input first.
  has_read_ = readable_ && leftover_.empty() && session_->wants_input() && !input_ended_;
  if (has_read_) read();
}

void Connection::read() {
  DHT_ASSERT(leftover_.empty() && input_.empty());
  const bool ends_stall = client_->input_stall.load() != dht::Duration{0} && is_past_late_input();
  const ClientStream::ReadResult result = stream_.read_some(buffer_);
  if (ends_stall && result.bytes != 0) {
    client_->input_stall = dht::Duration{0};
    has_backlog_ = false;
  }
  received(result);
  input_ = {buffer_.data(), result.bytes};
  reads_more_ = result.has_more;
  if (result.error && result.error != asio::error::would_block) end_input(result.error);
  // A stall may have interrupted the round, so that `note_stall` is still to come.
  if (result.has_more && client_->pulse->stall_at(dht::net::read_clock()) != dht::Duration{0}) begin_read_ahead();
}

void Connection::end_input(std::error_code error) {
  if (error == std::errc::protocol_error && stream_.tls() != nullptr)
    login_.log_refusal(access::RefusalReason::tls_error, stream_.tls()->failure());
  input_ended_ = error == asio::error::eof;
  session_->end_of_input();
  if (!input_ended_ && !session_->goes_on_without_client()) close();
}

void Connection::take() {
  if (input_.empty()) return;
  choose_protocol(input_.front());
  input_.remove_prefix(session_->take(input_));
}

/// Until the first byte the session is one of the port's first protocol.
void Connection::choose_protocol(char first_byte) {
  if (std::exchange(has_first_byte_, true)) return;
  for (const std::unique_ptr<Protocol>& protocol : other_protocols_) {
    if (protocol->recognizes(first_byte)) switch_to(*protocol);
  }
}

void Connection::switch_to(Protocol& protocol) {
  std::exchange(protocol_, &protocol)->meter().add_connections(-1);
  protocol_->meter().add_connections(1);
  client_->describe([&](activity::ConnectionFacts& facts) { facts.protocol = protocol.meter().protocol(); });
  session_ = protocol_->open(*this);
}

void Connection::upgrade() {
  const auto target = std::ranges::find_if(other_protocols_, [](const auto& one) { return one->is_upgrade_target(); });
  if (target == other_protocols_.end()) return close();
  protocol_->meter().end_step();
  former_session_ = std::move(session_);
  switch_to(**target);
  // A dht::Client sends its first write only after a reply, so nothing old can follow the upgrade.
  stream_.set_ends_at_mark(false);
  ends_after_read_ahead_ = false;
  readable_ = true;
  wake();
}

void Connection::end_round(RoundPacer& pacer) {
  enter();
  if (!input_.empty()) leftover_.append(std::exchange(input_, {}));
  if (has_tasks_) run_tasks();
  advancing_ = false;
  if (!open_) return;
  if (std::exchange(reads_more_, false) && has_time()) read_more();
  write_and_continue();
  if (std::exchange(has_read_, false)) pacer.count_read(read_count_, session_->phase() != Phase::answering);
}

/// Reads more input, into the large buffer. Called after the input has filled the small buffer.
void Connection::read_more() {
  if (!leftover_.empty() || !session_->wants_input()) return;
  const auto buffer = worker_.read_buffer();
  const auto space = buffer.first(std::clamp(session_->incomplete_bytes(), kReadInOneRound, buffer.size()));
  const ClientStream::ReadResult result = stream_.read_some(space);
  // Ignore an error or the end of the input here: the next `read` detects that the connection has ended.
  if (result.error && result.error != asio::error::would_block) return;
  received(result);
  if (result.bytes == 0) return;
  std::string_view input(space.data(), result.bytes);
  choose_protocol(input.front());  // the small buffer may have had only a part of a TLS record
  handle(input);
  leftover_.append(input);
}

/// Notes the end of a TLS handshake, and decides whether the connection must read again.
void Connection::received(const ClientStream::ReadResult& result) {
  if (stream_.tls() != nullptr && !login_.origin().has_tls && !stream_.may_shake_hands()) login_.note_tls();
  readable_ = result.has_more || (!result.error && socket_.has_peer_closed());
}

/// Parses `bytes` and handles the requests immediately.
void Connection::handle(std::string_view& bytes) {
  advancing_ = true;
  bytes.remove_prefix(session_->take(bytes));
  worker_.handle_batches();
  advancing_ = false;
}

/// Parses leftover input. Returns false if there is none, or if the session takes no input now.
bool Connection::feed_leftover() {
  if (leftover_taken_ == leftover_.size() || !session_->wants_input() || read_ahead_timer_) return false;
  choose_protocol(leftover_.front());
  std::string_view rest = std::string_view(leftover_).substr(leftover_taken_);
  handle(rest);
  leftover_taken_ = leftover_.size() - rest.size();
  if (rest.empty()) {
    std::string().swap(leftover_);
    leftover_taken_ = 0;
  }
  return true;
}

// What the session calls.

bool Connection::runs_here() const noexcept { return worker_.runs_here(); }

void Connection::post(dht::Function<void()> task) {
  bool is_first = false;
  {
    std::lock_guard lock(tasks_mutex_);
    is_first = tasks_.empty();
    tasks_.push_back(std::move(task));
  }
  if (!is_first) return;
  if (runs_here()) return note_tasks();
  worker_.poller().at_end_of_turn([self = shared()] { self->note_tasks(); });
}

void Connection::note_tasks() {
  has_tasks_ = true;
  join_round();
}

/// Runs at least one task. Their answers are written together.
void Connection::run_tasks() {
  if (due_tasks_.empty()) {
    std::lock_guard lock(tasks_mutex_);
    std::swap(due_tasks_, tasks_);
  }
  has_tasks_ = false;
  for (bool is_first = true; !due_tasks_.empty() && (is_first || has_time()); is_first = false) {
    due_tasks_.front()();
    due_tasks_.pop_front();
  }
  std::lock_guard lock(tasks_mutex_);
  if (!due_tasks_.empty() || !tasks_.empty()) note_tasks();
}

void Connection::enter() { worker_.turns().enter(*this); }

bool Connection::has_time() { return worker_.turns().has_time(); }

bool Connection::enter_and_check_time() { return worker_.turns().enter_and_check_time(*this); }

std::string Connection::describe() {
  return login_.account().client_name(login_.origin().address) + ", whose last request was " +
         protocol_->meter().name_of(session_->last_operation());
}

bool Connection::admit_client() {
  if (!is_client_) is_client_ = worker_.take_client_place();
  return is_client_;
}

void Connection::log_refusal(std::string_view reason) { worker_.refused(login_.origin().address, reason); }

// Output.

void Connection::wake() {
  if (!advancing_) join_round();
}

/// Outside of a round, each call is a step of its own for the RequestMeter.
void Connection::advance() {
  if (!open_) return;
  write_and_continue();
  protocol_->meter().end_step();
}

void Connection::write_and_continue() {
  if (!open_ || lingering_) return;
  const std::uint64_t end_of_turn = stream_.moved_bytes() + kWrittenInOneRound;
  bool has_turn = true;
  do {
    if (stream_.ends_at_mark()) [[unlikely]]
      end_if_at_mark();
    if (!flush()) return;
    has_turn = stream_.moved_bytes() < end_of_turn && (leftover_.empty() || has_time());
  } while (open_ && has_turn && !leftover_.empty() && feed_leftover());
  if (!open_) return;
  if (!has_turn && !leftover_.empty()) wake();
  memory_.hold(session_->held_bytes() + leftover_.size() + stream_.held_bytes());
  // Some answers cannot be refused. If very many of them wait for their clients, do not wait for the sweeps.
  if (memory_.is_exceeded() && !session_->output().empty() &&
      worker_.memory().used_bytes() / 3 > worker_.memory().limit_bytes() / 2)
    return close_hoarder();
  if (unauthenticated_) track_authentication();
  const SessionEnd end = session_->end();
  switch (end == SessionEnd::none || session_->output().empty() ? end : SessionEnd::none) {
    case SessionEnd::close:
      if (!session_->looks_complete_if_closed()) stream_.end_output();
      return close();
    case SessionEnd::linger:
      return begin_linger();
    case SessionEnd::hand_over:
      return hand_over();
    case SessionEnd::upgrade:
      return upgrade();
    case SessionEnd::none:
      if (readable_ && session_->wants_input() && !input_ended_) join_round();
  }
}

/// Writes output until the socket takes no more. Returns false if the connection is broken. A long answer is written in
/// several tasks, so that other connections and the node's own tasks need not wait for its end.
bool Connection::flush() {
  advancing_ = true;
  session_->resume();
  bool is_broken = false;
  bool yields = false;
  for (std::string_view output = session_->output(); !output.empty() && !awaiting_writable_ && !yields;) {
    std::error_code error;
    const std::size_t bytes = stream_.write_some(output, error);
    if (error && error == asio::error::would_block) {
      await_writable();
      break;
    }
    is_broken = error && !session_->goes_on_without_client();
    if (is_broken) break;
    const bool is_whole = error || bytes == output.size();  // after an error nobody reads this output
    session_->output_written(is_whole ? output.size() : bytes);
    output = session_->output();
    yields = is_whole && !output.empty();
  }
  advancing_ = false;
  if (yields) wake();
  if (is_broken) give_up();
  return !is_broken;
}

void Connection::await_writable() {
  awaiting_writable_ = true;
  socket_.wait_writable([self = shared()] {
    self->awaiting_writable_ = false;
    self->join_round();
  });
}

// The end of the connection.

void Connection::hand_over() {
  const auto self = shared();  // `remove` may drop the last other reference
  open_ = false;
  leave_worker();
  std::string input = std::exchange(leftover_, {}).substr(leftover_taken_);
  std::unique_ptr<dht::TlsSession> tls = stream_.release_tls(input);
  worker_.upgraded(socket_.release(worker_.loop().get_executor()), input, std::move(tls));
}

void Connection::leave_worker() {
  if (has_turn_pending()) worker_.keep_for_turn(shared());
  memory_.close();
  if (!is_in_step_) client_->close();
  protocol_->meter().add_connections(-1);
  protocol_->meter().end_step();
  track_authentication();
  worker_.remove(*this);
}

void Connection::track_authentication() {
  const bool is_unauthenticated = open_ && !login_.account().is_authenticated();
  if (is_unauthenticated == unauthenticated_.has_value()) return;
  if (unauthenticated_) return worker_.remove_unauthenticated(*std::exchange(unauthenticated_, std::nullopt));
  unauthenticated_ = worker_.add_unauthenticated(*this);
  unauthenticated_since_ = std::chrono::steady_clock::now();
}

bool Connection::has_had_its_chance() const noexcept {
  using std::chrono::milliseconds;
  const milliseconds patience = lingering_ ? milliseconds(0) : in_round_ ? milliseconds(2000) : milliseconds(250);
  return std::chrono::steady_clock::now() - unauthenticated_since_ >= patience;
}

/// Closes the connection while the server goes on, so its reads must stop waiting.
void Connection::give_up() {
  const auto self = shared();
  close();
  session_->end_waiting_reads();
}

void Connection::close_soon() {
  asio::post(worker_.loop(), [self = shared()] { self->give_up(); });
}

void Connection::close_unauthenticated(std::string_view why) {
  if (!lingering_) login_.log_refusal(access::RefusalReason::unauthenticated_connection, why);
  give_up();
}

void Connection::begin_linger() {
  stream_.end_output();
  if (socket_.shutdown_send() || input_ended_) return close();
  lingering_ = true;
  linger_read();
}

void Connection::linger_read() {
  std::error_code error;
  socket_.read_some(worker_.read_buffer(), error);
  if (error == asio::error::would_block) return;
  if (error) return close();
  join_round();
}

bool Connection::is_idle() const noexcept {
  // While `advancing_` is true, the session may have a request that it does not count as unanswered yet.
  if (!open_ || advancing_ || !leftover_.empty() || stream_.held_bytes() != 0) return false;
  const bool has_begun = session_->phase() == Phase::head && !is_client_;
  return lingering_ || ((has_begun || session_->phase() == Phase::idle) && !socket_.has_input());
}

/// Closes the connection and returns true if the client is not authenticated in time, or hoards memory.
bool Connection::close_if_abusive() {
  const Timeouts& timeouts = worker_.options().timeouts;
  track_authentication();
  if (unauthenticated_ && std::chrono::steady_clock::now() - unauthenticated_since_ > timeouts.header) {
    close_unauthenticated("closed, because it was not authenticated in time (option --header-timeout)");
    return true;
  }
  if (memory_.is_exceeded()) worker_.memory().note_shortage();
  const bool waits_for_node = session_->phase() == Phase::answering && !session_->has_waiting_read();
  const std::size_t held_bytes = waits_for_node ? 0 : memory_.charged_bytes();
  if (!hoarding_.observe(timeouts.sweep_period(), {held_bytes, stream_.moved_bytes(), worker_.memory().shortages()}))
    return false;
  close_hoarder();
  return true;
}

void Connection::close_hoarder() {
  if (session_->refuse_backlog()) return wake();
  login_.log_refusal(access::RefusalReason::too_slow,
                     "closed, because it sends or reads slowly, and other clients need its memory");
  give_up();
}

/// Tries a write, because a socket reports that it is writable only when a third of its buffer is free.
bool Connection::has_client_read() {
  std::error_code error;
  const std::size_t bytes = stream_.write_some(session_->output(), error);
  if (bytes != 0) session_->output_written(bytes);
  return bytes != 0;
}

void Connection::sweep() {
  if (!open_ || close_if_abusive()) return;
  client_->use(login_.account());
  client_->report();
  // A connection that takes no input does not see the end of its input.
  if (session_->has_waiting_read() && !session_->wants_input() && socket_.has_peer_closed())
    session_->end_waiting_reads();
  // A session that took no input for lack of memory is not told when other connections free theirs.
  if ((readable_ || !leftover_.empty()) && !input_ended_ && session_->wants_input()) join_round();
  const Timeouts& timeouts = worker_.options().timeouts;
  if (lingering_) {
    if (timeouts.sweep_period() * ++linger_sweeps_ >= timeouts.linger) close();
    return;
  }
  if (session_->is_refusing() && is_idle()) return finish();
  const auto phase = session_->phase();
  const bool is_exhausted = patience_.exhausted(phase, session_->progress(), timeouts);
  if (phase != Phase::idle || patience_.had_progress()) worker_.note_active(*this);
  const bool is_stuck = phase == Phase::writing && !session_->wants_input() &&
                        (is_exhausted || patience_.lasted(timeouts.backlog, timeouts));
  if (is_stuck && (has_client_read() || session_->refuse_backlog())) return advance();
  if (!is_exhausted || (phase == Phase::idle && session_->may_stay_idle())) return;
  if (phase == Phase::head || phase == Phase::body) {
    worker_.access().audit().count_refusal(access::RefusalReason::too_slow);
    session_->time_out();
    advance();
  } else {
    if (phase == Phase::writing) log_refusal("closed, because it did not read its answers (option --idle-timeout)");
    give_up();
  }
}

void Connection::finish() {
  session_->finish();
  advance();
}

void Connection::stop_taking_requests() {
  session_->stop_taking_requests();
  advance();
}

void Connection::evict() {
  session_->on_eviction();
  std::error_code ignored;
  if (!session_->output().empty()) stream_.write_some(session_->output(), ignored);
  close();
}

void Connection::close() {
  if (!open_) return;
  const auto self = shared();  // `remove` may drop the last other reference
  open_ = false;
  client_->has_hung_up = true;
  if (session_->looks_complete_if_closed()) socket_.reset_on_close();
  client_->input_stall = client_->stall_at(dht::net::read_clock());  // the worker no longer marks this connection
  socket_.close();
  session_->on_closed();
  leave_worker();
}

}  // namespace dhtd::listener
