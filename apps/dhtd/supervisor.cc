#include "supervisor.h"

#include <algorithm>
#include <cstdlib>
#include <future>
#include <system_error>
#include <thread>
#include <utility>

#include <asio/post.hpp>
#include <pthread.h>

namespace dhtd {
namespace {

/// The time to finish a start after a signal, or to close the server. A short `--stop-timeout` must not cut off a
/// storage that closes normally.
std::chrono::seconds phase_limit_for(const dht::ServerOptions& options) {
  constexpr std::chrono::seconds kDefault{60};
  constexpr std::chrono::seconds kLeast{10};
  return std::max(kLeast, std::chrono::ceil<std::chrono::seconds>(options.stop_timeout.value_or(kDefault)));
}

int exit_code_of_end(const dht::Status& end) {
  if (end.code == std::errc::io_error) return kStorageFailed;
  if (end.code == dht::Errc::stopped) return kCannotStart;
  return kNotHandedOver;
}

bool is_excluded_for_its_disk(const dht::NodeStatus& status) {
  return std::ranges::any_of(status.symptoms, [&](const dht::Symptom& symptom) {
    return symptom.kind == dht::Symptom::Kind::excluded && symptom.node == status.id && !symptom.peer;
  });
}

}  // namespace

Supervisor::Supervisor(dht::ServerOptions options, dht::ServerParts parts, const Log& log)
    : log_(log),
      phase_limit_(phase_limit_for(options)),
      signals_(loop_, log.sink(),
               {.stop = [this] { stop(); }, .abort = [this](const std::string& reason) { abort(reason); }}),
      server_(with_callbacks(std::move(options)), std::move(parts)) {}

dht::ServerOptions Supervisor::with_callbacks(dht::ServerOptions options) {
  options.log = log_.sink();
  options.on_end = [this](const dht::Status& end) { on_end(end); };
  return options;
}

void Supervisor::run() {
  std::packaged_task<void()> task([this] { start_and_wait(); });
  std::future<void> outcome = task.get_future();
  std::thread thread([this, &task] {
    block_signals_in_this_thread();
    pthread_setname_np(pthread_self(), "dhtd-start");
    task();
    loop_.stop();
  });
  loop_.run();
  thread.join();
  outcome.get();
}

void Supervisor::start_and_wait() {
  server_.start();
  asio::post(loop_, [this] { on_started(); });
  server_.wait();
}

void Supervisor::on_end(const dht::Status& end) {
  if (end) exit(exit_code_of_end(end));
  asio::post(loop_, [this] { on_closing(); });
  if (!is_excluded_for_its_disk(server_.status())) return;
  log_.sink()(dht::LogLevel::warning,
              "the disk is slow, so this process ends without closing its storage, as after a crash");
  exit(0);
}

void Supervisor::on_started() {
  if (phase_ != Phase::starting) return;
  phase_ = Phase::serving;
  limit_.cancel();
  if (must_stop_) server_.begin_stop();
}

void Supervisor::on_closing() {
  phase_ = Phase::closing;
  if (has_aborted_) exit(0);
  limit_phase();
}

void Supervisor::stop() {
  must_stop_ = true;
  if (phase_ == Phase::starting) limit_phase();
  if (phase_ == Phase::serving) server_.begin_stop();
}

void Supervisor::abort(const std::string& reason) {
  if (phase_ != Phase::serving) cut_short(reason);
  has_aborted_ = true;
  server_.abort(reason);
}

void Supervisor::limit_phase() {
  limit_.expires_after(phase_limit_);
  limit_.async_wait([this, phase = phase_](std::error_code cancelled) {
    if (cancelled || phase != phase_) return;
    cut_short("a thread or the disk has held up the stop for " + std::to_string(phase_limit_.count()) + " s");
  });
}

void Supervisor::cut_short(const std::string& reason) const {
  if (phase_ == Phase::starting) {
    log_.sink()(dht::LogLevel::error, reason + ": ending at once, before the start is complete. Data on disk is kept");
    exit(kNotHandedOver);
  }
  log_.sink()(dht::LogLevel::warning, reason + ": ending at once, without closing the storage. Data on disk is kept");
  exit(0);
}

void Supervisor::exit(int code) const {
  log_.flush();
  std::_Exit(code);
}

}  // namespace dhtd
