// The library's threads take no signal that is meant for the process. Otherwise such a signal could end a program that
// has blocked it in all of its own threads, for `sigwait` or `signalfd`.
//
// Each thread has a name, which `top -H` and profilers show. Threads with the same job share it.
//
// Thread rule: any thread.
#pragma once

#include <csignal>
#include <cstddef>
#include <thread>
#include <utility>

#include <pthread.h>

namespace dht::base {

/// Blocks the signals in this thread, and so in the threads that it starts meanwhile.
class BlockedSignals {
 public:
  BlockedSignals() noexcept {
    sigset_t blocked;
    sigfillset(&blocked);
    // Crash handlers and profilers need these in the thread that causes them.
    for (const int number : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPROF, SIGSEGV, SIGSYS, SIGTRAP})
      sigdelset(&blocked, number);
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_{};
};

/// A string literal that fits into the 15 characters of Linux.
class ThreadName {
 public:
  template <std::size_t kSize>
  constexpr ThreadName(const char (&text)[kSize]) noexcept : text_(text) {
    static_assert(kSize <= 16);
  }

  void give_to_this_thread() const noexcept {
#ifdef __APPLE__
    pthread_setname_np(text_);
#else
    pthread_setname_np(pthread_self(), text_);
#endif
  }

 private:
  const char* text_;
};

std::thread start_thread(ThreadName name, auto body) {
  const BlockedSignals blocked;
  return std::thread([name, body = std::move(body)]() mutable {
    name.give_to_this_thread();
    body();
  });
}

}  // namespace dht::base
