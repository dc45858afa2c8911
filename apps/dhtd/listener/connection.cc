#include "listener/connection.h"

#include <utility>

#include <asio/error.hpp>
#include <asio/post.hpp>

#include "base/assert.h"
#include "listener/worker.h"

namespace dhtd::listener {

Connection::Connection(SocketHandle socket, Worker& worker, std::span<const std::unique_ptr<Protocol>> protocols)
    : worker_(worker),
      socket_(worker.loop(), std::move(socket)),
      other_protocols_(protocols.subspan(1)),
      session_(protocols.front()->open(*this)) {}

void Connection::start() {
  if (socket_.watch([self = shared()] {
        self->readable_ = true;
        self->join_round();
      })) {
    close();
  }
}

// Input.

void Connection::join_round() {
  if (!std::exchange(in_round_, true)) worker_.join_round(shared());
}

void Connection::receive() {
  in_round_ = false;
  if (!open_) return;
  if (lingering_) return linger_read();
  // Do not read while there is leftover input: `advance` parses the leftover input first.
  if (leftover_.empty() && session_->wants_input() && !input_ended_) read();
}

void Connection::read() {
  DHT_ASSERT(leftover_.empty() && input_.empty());
  std::error_code error;
  const std::size_t bytes = socket_.read_some(buffer_, error);
  received(bytes, buffer_.size());
  if (error == asio::error::would_block) return;
  if (error == asio::error::eof) {
    input_ended_ = true;
    session_->end_of_input();
  } else if (error) {
    session_->end_of_input();
    return close();
  }
  input_ = {buffer_.data(), bytes};
  reads_more_ = bytes == buffer_.size();
  advancing_ = true;  // `end_round` calls `advance`, so answers need not schedule it
}

void Connection::take() {
  if (input_.empty()) return;
  choose_protocol(input_.front());
  input_.remove_prefix(session_->take(input_));
}

/// Until the first byte the session is one of the port's first protocol.
void Connection::choose_protocol(char first_byte) {
  for (const std::unique_ptr<Protocol>& protocol : std::exchange(other_protocols_, {})) {
    if (protocol->recognizes(first_byte)) session_ = protocol->open(*this);
  }
}

void Connection::end_round() {
  if (!std::exchange(advancing_, false) || !open_) return;
  leftover_.append(std::exchange(input_, {}));
  if (std::exchange(reads_more_, false)) read_more();
  advance();
}

/// Reads more input, into the large buffer. Called after the input has filled the small buffer.
void Connection::read_more() {
  if (!leftover_.empty() || !session_->wants_input()) return;
  std::error_code error;
  const auto space = worker_.read_buffer();
  const std::size_t bytes = socket_.read_some(space, error);
  // Ignore an error or the end of the input here: the next `read` detects that the connection has ended.
  if (error && error != asio::error::would_block) return;
  received(bytes, space.size());
  std::string_view input(space.data(), bytes);
  handle(input);
  leftover_.append(input);
}

/// Decides whether the connection must read again. The last read got `bytes` bytes, and had room for `asked` bytes.
void Connection::received(std::size_t bytes, std::size_t asked) {
  const bool is_careful = careful_reads_ > 0;
  if (is_careful) --careful_reads_;
  readable_ = bytes == asked || (bytes > 0 && is_careful);
  end_may_hide_ = bytes > 0 && !readable_;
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
  if (leftover_taken_ == leftover_.size() || !session_->wants_input()) return false;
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
  if (is_first) asio::post(worker_.loop(), [self = shared()] { self->run_tasks(); });
}

/// Runs all posted tasks, and writes their answers to the socket together.
void Connection::run_tasks() {
  std::vector<dht::Function<void()>> tasks;
  {
    std::lock_guard lock(tasks_mutex_);
    tasks.swap(tasks_);
  }
  advancing_ = true;
  for (dht::Function<void()>& task : tasks)
    task();
  advancing_ = false;
  advance();
}

bool Connection::admit_client() {
  if (!is_client_) is_client_ = worker_.take_client_place();
  return is_client_;
}

void Connection::log_refusal(std::string_view reason) { worker_.refused(socket_, reason); }

// Output.

void Connection::wake() {
  if (advancing_ || advance_scheduled_) return;
  advance_scheduled_ = true;
  asio::post(worker_.loop(), [self = shared()] {
    self->advance_scheduled_ = false;
    self->advance();
  });
}

void Connection::advance() {
  if (!open_ || lingering_) return;
  do {
    if (!flush()) return;
  } while (open_ && feed_leftover());
  if (!open_) return;
  switch (session_->output().empty() ? session_->end() : SessionEnd::none) {
    case SessionEnd::close:
      return close();
    case SessionEnd::linger:
      return begin_linger();
    case SessionEnd::hand_over:
      return hand_over();
    case SessionEnd::none:
      if (readable_ && session_->wants_input() && !input_ended_) join_round();
  }
}

/// Writes output until the socket takes no more. Returns false if the connection is broken. A long answer is written in
/// several tasks, so that other connections and the node's own tasks need not wait for its end.
bool Connection::flush() {
  advancing_ = true;
  session_->resume();
  std::error_code error;
  bool yields = false;
  while (!awaiting_writable_ && !yields && !session_->output().empty()) {
    const auto output = session_->output();
    std::size_t bytes = socket_.write_some(output, error);
    if (error == asio::error::would_block) {
      await_writable();
      break;
    }
    if (error && !session_->goes_on_without_client()) break;
    if (std::exchange(error, {})) bytes = output.size();  // nobody reads this output
    session_->output_written(bytes);
    yields = bytes == output.size() && !session_->output().empty();
  }
  advancing_ = false;
  if (yields) wake();
  if (error && !awaiting_writable_) {
    close();
    return false;
  }
  return true;
}

void Connection::await_writable() {
  awaiting_writable_ = true;
  socket_.wait_writable([self = shared()] {
    self->awaiting_writable_ = false;
    self->advance();
  });
}

// The end of the connection.

void Connection::hand_over() {
  const auto self = shared();  // `remove` may drop the last other reference
  open_ = false;
  worker_.remove(*this);
  worker_.upgraded(socket_.release(), std::string_view(leftover_).substr(leftover_taken_));
  leftover_ = {};
}

void Connection::begin_linger() {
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
  if (!open_ || in_round_ || advancing_ || !leftover_.empty()) return false;
  const bool has_begun = session_->phase() == Phase::head && !is_client_;
  return lingering_ || ((has_begun || session_->phase() == Phase::idle) && !socket_.has_input());
}

void Connection::sweep() {
  if (std::exchange(end_may_hide_, false)) {
    careful_reads_ = 1;
    readable_ = true;
    join_round();
  }
  const Timeouts& timeouts = worker_.options().timeouts;
  if (lingering_) {
    if (timeouts.sweep_period() * ++linger_sweeps_ >= timeouts.linger) close();
    return;
  }
  const auto phase = session_->phase();
  const bool is_exhausted = patience_.exhausted(phase, session_->progress(), timeouts);
  if (phase != Phase::idle || patience_.had_progress()) worker_.note_active(*this);
  if (!is_exhausted || (phase == Phase::idle && session_->may_stay_idle())) return;
  if (phase == Phase::head || phase == Phase::body) {
    session_->time_out();
    advance();
  } else {
    close();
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

void Connection::close() {
  if (!open_) return;
  const auto self = shared();  // `remove` may drop the last other reference
  open_ = false;
  if (session_->looks_complete_if_closed()) socket_.reset_on_close();
  socket_.close();
  session_->on_closed();
  worker_.remove(*this);
}

}  // namespace dhtd::listener
