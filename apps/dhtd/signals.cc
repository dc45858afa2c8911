#include "signals.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <string>
#include <utility>

#include <pthread.h>

namespace dhtd {
namespace {

/// Two signals to stop within this time count as one. The command `timeout` and terminals may send one signal twice: to
/// the process, and to its process group.
constexpr std::chrono::milliseconds kOneSignal{100};

constexpr std::array kStopSignals{SIGTERM, SIGINT, SIGQUIT};

/// These signals usually mean: read the configuration again.
constexpr std::array<std::pair<int, const char*>, 3> kReloadSignals{
    {{SIGHUP, "SIGHUP"}, {SIGUSR1, "SIGUSR1"}, {SIGUSR2, "SIGUSR2"}}};

}  // namespace

void ignore_signals() {
  for (const int number : {SIGPIPE, SIGXFSZ, SIGTTOU, SIGHUP, SIGUSR1, SIGUSR2})
    static_cast<void>(std::signal(number, SIG_IGN));
}

void block_signals_in_this_thread() {
  sigset_t blocked;
  sigemptyset(&blocked);
  for (const int signal : kStopSignals)
    sigaddset(&blocked, signal);
  for (const auto& [signal, name] : kReloadSignals)
    sigaddset(&blocked, signal);
  pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
}

Signals::Signals(asio::io_context& loop, dht::LogSink log, Handlers handlers)
    : log_(std::move(log)), handlers_(std::move(handlers)), signals_(loop) {
  for (const int signal : kStopSignals)
    signals_.add(signal);
  for (const auto& [signal, name] : kReloadSignals)
    signals_.add(signal);
  await();
}

void Signals::await() {
  signals_.async_wait([this](std::error_code error, int signal) {
    if (error) return;
    on_signal(signal);
    await();
  });
}

void Signals::on_signal(int signal) {
  const auto* const reload = std::ranges::find(kReloadSignals, signal, &std::pair<int, const char*>::first);
  const auto now = std::chrono::steady_clock::now();
  if (reload != kReloadSignals.end()) {
    log_(dht::LogLevel::info, std::string(reload->second) +
                                  ": nothing was reread, and this node goes on. To apply changed options, restart it. "
                                  "Changed tokens, secrets and certificates need no signal");
  } else if (!stopping_since_) {
    stopping_since_ = now;
    handlers_.stop();
  } else if (now - *stopping_since_ >= kOneSignal) {
    handlers_.abort("signal " + std::to_string(signal) + " again");
  }
}

}  // namespace dhtd
