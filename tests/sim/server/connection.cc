#include "connection.h"

#include <utility>

#include "base/handler_scope.h"

namespace sim::server {

Connection::Connection(Parts parts, Receiver receiver, std::uint64_t seed)
    : parts_(std::move(parts)),
      receiver_(std::move(receiver)),
      dice_(seed),
      login_(parts_.access, {.address = "client"}),
      client_(std::make_shared<dhtd::activity::Client>(parts_.recorder, login_.account(), "client", 0)),
      memory_(parts_.memory, parts_.access.audit()),
      session_(parts_.protocol.open(*this)) {
  client_->open(*this, parts_.protocol.meter().protocol());
}

void Connection::write(std::string_view bytes) {
  unread_ += bytes;
  plan_turn();
}

void Connection::hang_up(bool resets) {
  input_ = resets ? Input::reset : Input::ending;
  client_->has_hung_up = true;
  plan_turn();
}

void Connection::finish() {
  if (is_open_) session_->finish();
  plan_turn();
}

void Connection::stop_taking_requests() {
  if (is_open_) session_->stop_taking_requests();
}

void Connection::end(bool has_crashed) {
  if (has_crashed) close();
  // Even after a crash the tasks must run, because a blocked client keeps itself alive until it has ended.
  while (!tasks_.empty() || (is_open_ && !session_->output().empty()))
    run_turn();
  has_ended_ = true;
  close();
  tasks_.clear();
}

bool Connection::runs_here() const noexcept {
  return is_in_turn_ || (shares_loop_with_node_ && !parts_.scripts.is_in_task());
}

void Connection::post(dht::Function<void()> task) {
  if (has_ended_) return;
  tasks_.push_back(std::move(task));
  plan_turn();
}

void Connection::wake() {
  if (!runs_here()) parts_.seen.wrong("one thread", "another thread than its own has woken a session");
  if (!is_in_turn_) plan_turn();
}

void Connection::enter() {
  if (is_in_turn_) dht::base::Flow::set_current(client_.get());
}

void Connection::log_refusal(std::string_view reason) {
  if (reason.starts_with("closed, because the watch for its keyspace notifications has ended")) return;
  if (input_ == Input::open) parts_.seen.wrong("lawful answers", "valid input is refused: " + std::string(reason));
}

void Connection::plan_turn() {
  if (next_turn_) return;
  next_turn_ = parts_.scheduler.call_later(dice_.any_scale(1us, 500us), [this, kept = shared_from_this()] {
    next_turn_.reset();
    run_turn();
  });
}

void Connection::run_turn() {
  const dht::base::HandlerScope scope;
  is_in_turn_ = true;
  const std::uint32_t waited = client_->waiting;
  if (can_read()) read();
  enter();
  // As the listener's sweep does: a connection that takes no input does not see the end of its input.
  if (is_open_ && input_ == Input::ending && session_->has_waiting_read() && !session_->wants_input())
    session_->end_waiting_reads();
  for (dht::Function<void()>& task : std::exchange(tasks_, {}))
    task();
  if (is_open_) flush();
  if (client_->waiting > waited) parts_.seen.reach("admission_wait");
  dht::base::Flow::set_current(nullptr);
  client_->turn_bytes = 0;
  parts_.protocol.meter().end_step();
  is_in_turn_ = false;
  if (can_read() || (is_open_ && !session_->output().empty())) plan_turn();
}

bool Connection::can_read() const {
  if (!is_open_) return false;
  return input_ == Input::reset || (session_->wants_input() && (!unread_.empty() || input_ == Input::ending));
}

void Connection::read() {
  if (unread_.empty() || input_ == Input::reset) {
    session_->end_of_input();
    if (std::exchange(input_, Input::ended) == Input::reset) close();
    return;
  }
  const std::size_t taken = session_->take(unread_);
  parts_.protocol.handle_batch();
  unread_.erase(0, taken);
}

void Connection::flush() {
  session_->resume();
  if (std::string_view output = session_->output(); !output.empty()) {
    // The dice must not see the size, because error messages quote a status that is cached by the real clock.
    if (dice_.percent(15)) output = output.substr(0, 1 + dice_.below(8));
    receiver_(output);
    session_->output_written(output.size());
  }
  memory_.hold(session_->held_bytes() + unread_.size());
  if (session_->output().empty() && session_->end() != dhtd::listener::SessionEnd::none) close();
}

void Connection::close() {
  if (!std::exchange(is_open_, false)) return;
  client_->has_hung_up = true;
  session_->on_closed();
  memory_.close();
  client_->close();
  receiver_({});
}

}  // namespace sim::server
