// Gate: lets many threads use an object that another thread may take away. Unlike a shared mutex, it can be entered
// again by a thread that is inside, such as by a handler that begins the next operation. In a forked child an
// open gate is closed.
//
// Thread rule: `enter` from any thread. One thread at a time calls `open` and `close`, and is not inside.
#pragma once

#include <atomic>
#include <chrono>
#include <thread>

#include "base/fork_guard.h"

namespace dhtd {

template <typename Object>
class Gate {
 public:
  /// Keeps the object alive, if there is one.
  class Pass {
   public:
    explicit Pass(const Gate& gate) noexcept {
      // Look first, so that callers of a closed gate cannot keep `close` waiting.
      if (gate.object_.load() == nullptr || gate.opened_in_.load().is_inherited()) return;
      inside_ = &gate.inside_;
      ++*inside_;
      object_ = gate.object_.load();
    }
    ~Pass() {
      if (inside_ != nullptr) --*inside_;
    }
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;

    explicit operator bool() const noexcept { return object_ != nullptr; }
    Object* operator->() const noexcept { return object_; }
    Object& operator*() const noexcept { return *object_; }

   private:
    std::atomic<unsigned>* inside_ = nullptr;
    Object* object_ = nullptr;
  };

  Pass enter() const noexcept { return Pass(*this); }
  void open(Object& object) noexcept {
    opened_in_ = dht::base::ForkGuard();
    object_ = &object;
  }
  bool is_inherited() const noexcept { return object_.load() != nullptr && opened_in_.load().is_inherited(); }
  /// When this returns, no thread uses the object.
  void close() noexcept {
    object_ = nullptr;
    while (inside_ != 0)
      std::this_thread::sleep_for(std::chrono::microseconds(100));
  }

 private:
  std::atomic<Object*> object_ = nullptr;
  std::atomic<dht::base::ForkGuard> opened_in_;
  mutable std::atomic<unsigned> inside_ = 0;
};

}  // namespace dhtd
