// RoundRead: hands the answer to a read from the table's handler over to the task that has sent it. Whichever of the
// two is ready later goes on.
//
// Thread rule: the task and the handler may use an object at the same time, each in the order of the calls below.
#pragma once

#include <atomic>
#include <cstdint>
#include <system_error>
#include <utility>

#include <dht/transaction.h>

namespace dhtd::redis {

class RoundRead {
 public:
  using Answer = std::pair<std::error_code, dht::TransactionResult>;

  void begin() noexcept { state_ = State::sent; }
  /// For the handler. Returns true if the task waits already.
  bool answer(std::error_code error, dht::TransactionResult result) noexcept {
    answer_ = {error, std::move(result)};
    return state_.exchange(State::answered) == State::awaited;
  }
  /// For the task. Returns false if the handler will go on, and the task must touch nothing more.
  bool await() noexcept {
    State sent = State::sent;
    return !state_.compare_exchange_strong(sent, State::awaited);
  }
  /// For the later of the task and the handler.
  Answer take() noexcept {
    state_ = State::idle;
    return std::move(answer_);
  }

  bool is_answered() const noexcept { return state_ == State::answered; }
  bool is_open() const noexcept { return state_ != State::idle; }

 private:
  enum class State : std::uint8_t { idle, sent, awaited, answered };

  std::atomic<State> state_ = State::idle;
  Answer answer_;
};

}  // namespace dhtd::redis
