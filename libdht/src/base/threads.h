// The library's threads take no signal that is meant for the process. Otherwise such a signal could end a program that
// has blocked it in all of its own threads, for `sigwait` or `signalfd`.
//
// Thread rule: any thread.
#pragma once

#include <csignal>
#include <thread>
#include <utility>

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

std::thread start_thread(auto body) {
  const BlockedSignals blocked;
  return std::thread(std::move(body));
}

}  // namespace dht::base
