#include "signals.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <string>
#include <utility>

namespace dhtd {
namespace {

/// Two signals to stop within this time count as one. The command `timeout` and terminals may send one signal twice: to
/// the process, and to its process group.
constexpr std::chrono::milliseconds kOneSignal{100};

/// These signals usually mean: read the configuration again.
constexpr std::array<std::pair<int, const char*>, 3> kReloadSignals{
    {{SIGHUP, "SIGHUP"}, {SIGUSR1, "SIGUSR1"}, {SIGUSR2, "SIGUSR2"}}};

}  // namespace

void ignore_signals() {
  for (const int number : {SIGPIPE, SIGXFSZ, SIGTTOU, SIGHUP, SIGUSR1, SIGUSR2})
    static_cast<void>(std::signal(number, SIG_IGN));
}

Signals::Signals(dht::LogSink log) : log_(std::move(log)) {
  for (const int signal : {SIGTERM, SIGINT, SIGQUIT})
    signals_.add(signal);
  for (const auto& [signal, name] : kReloadSignals)
    signals_.add(signal);
}

void Signals::pass_to(dht::Server& server) {
  await(server);
  loop_.run();
}

void Signals::await(dht::Server& server) {
  signals_.async_wait([this, &server](std::error_code error, int signal) {
    if (error) return;
    on_signal(signal, server);
    await(server);
  });
}

void Signals::on_signal(int signal, dht::Server& server) {
  const auto* const reload = std::ranges::find(kReloadSignals, signal, &std::pair<int, const char*>::first);
  const auto now = std::chrono::steady_clock::now();
  if (reload != kReloadSignals.end()) {
    log_(dht::LogLevel::info, std::string(reload->second) +
                                  ": nothing was reread, and this node goes on. To apply changed options, restart it. "
                                  "Changed tokens, secrets and certificates need no signal");
  } else if (!stopping_since_) {
    stopping_since_ = now;
    server.begin_stop();
  } else if (now - *stopping_since_ >= kOneSignal) {
    has_aborted_ = true;
    server.abort("signal " + std::to_string(signal) + " again");
  }
}

}  // namespace dhtd
