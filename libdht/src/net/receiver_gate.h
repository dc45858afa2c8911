// ReceiverGate: all calls from connections to the transport's receiver go through this object. When `close` has
// returned, no such call is running, and none will begin.
//
// Thread rule: every method may be called from any thread; `close` must not be called inside the receiver.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <mutex>

#include <dht/transport.h>

#include "base/assert.h"

namespace dht::net {

class ReceiverGate {
 public:
  /// Allows calls of the receiver while this object exists. Converts to false if the gate is closed.
  class ReceiverAccess {
   public:
    explicit ReceiverAccess(ReceiverGate& gate) : gate_(gate.enter() ? &gate : nullptr) {}
    ~ReceiverAccess() {
      if (gate_ != nullptr) gate_->leave();
    }
    ReceiverAccess(const ReceiverAccess&) = delete;
    ReceiverAccess& operator=(const ReceiverAccess&) = delete;

    /// False if the gate is closed or `close` is running. Then do not call the receiver any more.
    explicit operator bool() const noexcept { return gate_ != nullptr && gate_->is_open(); }
    TransportReceiver& receiver() const noexcept { return *gate_->receiver_; }

   private:
    ReceiverGate* gate_;
  };

  void open(TransportReceiver& receiver) {
    std::lock_guard lock(mutex_);
    DHT_ASSERT(receiver_ == nullptr);
    receiver_ = &receiver;
    open_ = !closed_;
  }
  bool is_open() const noexcept { return open_; }

  /// Closes the gate permanently. Returns when no call of the receiver is running.
  void close() {
    std::unique_lock lock(mutex_);
    closed_ = true;
    open_ = false;
    empty_.wait(lock, [this] { return inside_ == 0; });
  }

 private:
  /// Counts first and checks then, while `close` does the reverse. So at least one of them sees the other.
  bool enter() {
    if (!open_) return false;
    ++inside_;
    if (open_) return true;
    leave();
    return false;
  }
  /// May use the gate after `close` has returned, so the caller must share its ownership.
  void leave() {
    if (--inside_ != 0 || open_) return;
    std::lock_guard lock(mutex_);
    empty_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable empty_;
  TransportReceiver* receiver_ = nullptr;
  std::atomic<std::size_t> inside_ = 0;
  bool closed_ = false;
  std::atomic<bool> open_ = false;  ///< written under the mutex, but read without it
};

}  // namespace dht::net
