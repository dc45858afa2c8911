#include "interrupt_notice.h"

#include <utility>

#include <unistd.h>

#include "output.h"

namespace dht_tool {
namespace {

/// Wakes the thread for its end. By default this signal is ignored, so one from outside still has no effect.
constexpr int kWakeSignal = SIGURG;

}  // namespace

void end_by_signal(int number) noexcept {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, number);
  ::pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
  std::raise(number);
  ::_exit(128 + number);  // the first process of a container survives the signal
}

InterruptNotice::InterruptNotice(std::string text) : text_(std::move(text)) {
  sigemptyset(&signals_);
  sigaddset(&signals_, kWakeSignal);
  for (const int number : {SIGINT, SIGTERM}) {
    // A shell starts its background jobs with SIGINT ignored, and `sigwait` would get it anyway.
    struct sigaction action {};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_IGN) sigaddset(&signals_, number);
  }
  ::pthread_sigmask(SIG_BLOCK, &signals_, &former_mask_);
  thread_ = std::thread(&InterruptNotice::await_signal, this);
}

InterruptNotice::~InterruptNotice() {
  set({});
  ::pthread_kill(thread_.native_handle(), kWakeSignal);
  thread_.join();
  ::pthread_sigmask(SIG_SETMASK, &former_mask_, nullptr);
}

void InterruptNotice::set(std::string text) {
  const std::lock_guard lock(mutex_);
  text_ = std::move(text);
}

void InterruptNotice::await_signal() {
  for (int number = 0; ::sigwait(&signals_, &number) == 0;) {
    const std::lock_guard lock(mutex_);
    if (number == kWakeSignal && text_.empty()) return;
    if (number == kWakeSignal) continue;
    // A second Ctrl-C must end the process if the notice waits for a full pipe.
    ::pthread_sigmask(SIG_UNBLOCK, &signals_, nullptr);
    // On a terminal the present line has ^C, and perhaps a progress bar.
    print_notice((::isatty(STDERR_FILENO) == 1 ? "\ndht: Interrupted. " : "dht: Interrupted. ") + text_);
    end_by_signal(number);
  }
}

}  // namespace dht_tool
