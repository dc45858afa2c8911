#include <atomic>
#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include <dht/server.h>

#include "admin/gate.h"
#include "base/assert.h"
#include "base/fork_guard.h"
#include "base/handler_scope.h"
#include "base/threads.h"
#include "config/option_checks.h"
#include "lifecycle/disk_probe.h"
#include "lifecycle/reopen_backoff.h"
#include "lifecycle/service.h"
#include "lifecycle/stable_table.h"
#include "lifecycle/stop_watchdog.h"
#include "node/runtime/disk_member_file.h"
#include "node/runtime/readiness.h"
#include "table/await_status.h"
#include "table/time_budget.h"

namespace dht {
namespace {

void check_storage(const ServerOptions& options, const ServerParts& parts) {
  if (options.data_dir.empty()) return;
  if (parts.storage) throw std::invalid_argument("--data-dir cannot be used, because this program has its own storage");
  if (!parts.open_data_dir) {
    throw std::invalid_argument(
        "--data-dir cannot be used, because this program has no durable storage; link dht-rocksdb, and set "
        "ServerParts::open_data_dir to dht::make_rocksdb_storage");
  }
}

/// A full disk has the same code at a restart as later.
Status restart_failure(const std::exception& error) {
  const auto* const of_system = dynamic_cast<const std::system_error*>(&error);
  const bool is_disk_full = of_system != nullptr && of_system->code() == std::errc::no_space_on_device;
  return {is_disk_full ? std::make_error_code(std::errc::io_error) : make_error_code(Errc::stopped),
          std::string("cannot start: ") + error.what()};
}

}  // namespace

/// Runs one Service after the other, on a thread of its own.
class Server::Impl {
 public:
  Impl(ServerOptions options, ServerParts parts)
      : options_(dhtd::completed(std::move(options))), parts_(std::move(parts)) {
    check_storage(options_, parts_);
    if (const std::string fault = node::member_file_fault(options_.member_file); !fault.empty())
      throw std::invalid_argument(fault);
    dhtd::check_program_routes(parts_.routes);
    lasting_.placement.set_hidden(true);
    lasting_.defers_routes = parts_.defers_routes;
  }

  /// A server that was neither started nor observed before the fork may run in the child.
  bool is_inherited() const noexcept {
    return (has_run_ && started_in_.is_inherited()) || lasting_.placement.is_inherited();
  }

  void start() {
    if (is_inherited()) throw std::system_error(Errc::stopped, base::kInheritedText);
    if (!set_started(true)) throw std::logic_error("a server can be started only once");
    const std::lock_guard lock(thread_mutex_);
    try {
      open_service();
      started_in_ = base::ForkGuard();
      has_run_ = is_running_ = true;
      watchdog_.start();
      thread_ = base::start_thread("dht-server", [this] { run(); });
    } catch (...) {
      is_running_ = false;
      watchdog_.finish();
      close_service();
      set_started(false);
      throw;
    }
  }

  void begin_stop() {
    if (is_inherited()) return;
    const std::lock_guard lock(requests_mutex_);
    must_stop_ = true;
    pass_requests_on();
  }

  void abort(std::string_view reason) {
    if (is_inherited()) return;
    const std::lock_guard lock(requests_mutex_);
    abort_reason_ = reason;
    pass_requests_on();
  }

  Status wait() {
    if (is_inherited()) return {Errc::stopped, base::kInheritedText};
    if (const std::lock_guard lock(requests_mutex_); !is_started_) return {};
    if (base::HandlerScope::is_inside()) return {Errc::would_deadlock, "a handler cannot wait for the server's end"};
    const std::lock_guard lock(thread_mutex_);
    if (thread_.joinable()) thread_.join();
    return end_;
  }

  /// True also while the node restarts.
  bool is_running() const noexcept { return is_running_ && !is_inherited(); }
  dhtd::StableTable& table() noexcept { return table_; }
  dhtd::LastingParts& lasting() noexcept { return lasting_; }
  dhtd::Gate<dhtd::Service>::Pass service() const noexcept { return gate_.enter(); }

 private:
  using StopRequest = dhtd::StopWatchdog::Request;

  /// Returns false if nothing changes. Otherwise forgets earlier requests to stop, because no service was there for
  /// them.
  bool set_started(bool is_started) {
    const std::lock_guard lock(requests_mutex_);
    if (std::exchange(is_started_, is_started) == is_started) return false;
    must_stop_ = false;
    abort_reason_.reset();
    watchdog_.set_request(StopRequest::none);
    return true;
  }

  void run() {
    const base::HandlerScope scope;
    std::optional<Status> end;
    while (!end) {
      end = service_->run();
      if (!end) {
        close_service();
        end = try_open([this] { open_service(); });
      } else if (service_->may_reopen()) {
        end = reopen_after(*end);
      }
    }
    const bool has_hung = watchdog_.finish();
    if (!has_hung) report_end(*std::move(end));
    close_service();
    parts_.storage = {};
  }

  void report_end(Status end) {
    end_ = std::move(end);
    is_running_ = false;
    if (options_.on_end) options_.on_end(end_);
  }

  void ping_service() {
    if (const auto service = gate_.enter()) service->ping([this] { watchdog_.on_answer(); });
  }

  /// Reports the end at once. The server closes when the hanging thread runs again, because that thread still uses it.
  void on_hang(const Status& end) {
    // The log may be what hangs.
    constexpr std::chrono::seconds kLogPatience{1};
    const auto logged = std::async(std::launch::async, [this, &end] { options_.log(LogLevel::error, end.message); });
    logged.wait_for(kLogPatience);
    report_end(end);
    abort("the stop hangs");
    logged.wait();
  }

  /// Returns the server's end, or nullopt if a new service runs.
  std::optional<Status> reopen_after(const Status& failure) {
    if (is_asked_to_end_within({})) return failure;
    while (const auto pause = backoff_.on_failure(std::chrono::steady_clock::now())) {
      options_.log(LogLevel::warning,
                   fmt::format("this node starts again by itself in {} s, with the same data (attempt {} of {})",
                               pause->count(), backoff_.attempts(), dhtd::ReopenBackoff::kMostAttempts));
      close_service();
      if (is_asked_to_end_within(*pause)) return failure;
      std::optional<Status> refusal = try_open([this] {
        dhtd::probe_disk(options_.data_dir);
        open_service();
      });
      if (!refusal || refusal->code == std::errc::io_error) return refusal;  // a full disk needs a person
    }
    options_.log(LogLevel::error, "this node ends, because its storage has failed too often. " + failure.message);
    return failure;
  }

  /// Logs and returns the failure of `open`.
  std::optional<Status> try_open(const auto& open) const try {
    open();
    return std::nullopt;
  } catch (const std::exception& error) {
    Status failure = restart_failure(error);
    options_.log(LogLevel::error, failure.message);
    return failure;
  }

  bool is_asked_to_end_within(std::chrono::seconds time) {
    std::unique_lock lock(requests_mutex_);
    return requested_.wait_for(lock, time, [this] { return must_stop_ || abort_reason_; });
  }

  void open_service() {
    auto service = std::make_unique<dhtd::Service>(options_, parts_, lasting_);
    service->start();
    service_ = std::move(service);
    service_->keep_ports_in(options_);
    table_.attach(service_->table());
    gate_.open(*service_);
    lasting_.placement.set_hidden(false);
    const std::lock_guard lock(requests_mutex_);
    pass_requests_on();
  }

  void close_service() {
    lasting_.placement.set_hidden(true);
    gate_.close();
    table_.detach();
    service_.reset();
  }

  /// A request that comes during a restart is for the next service, unless it ends a back-off.
  void pass_requests_on() {
    requested_.notify_one();
    if (abort_reason_ || must_stop_) watchdog_.set_request(abort_reason_ ? StopRequest::abort : StopRequest::stop);
    const auto service = gate_.enter();
    if (service && abort_reason_) return service->abort(*abort_reason_);
    if (service && must_stop_) service->begin_stop();
  }

  ServerOptions options_;
  ServerParts parts_;
  dhtd::StableTable table_;
  dhtd::LastingParts lasting_;
  dhtd::StopWatchdog watchdog_{
      {.ping = [this] { ping_service(); }, .on_hang = [this](const Status& end) { on_hang(end); }},
      options_.stop_timeout};
  dhtd::Gate<dhtd::Service> gate_;
  std::unique_ptr<dhtd::Service> service_;  ///< after `start` only `thread_` uses this pointer
  Status end_;                              ///< written by `thread_`, or by `watchdog_`
  dhtd::ReopenBackoff backoff_;             ///< used by `thread_`
  std::atomic<bool> is_running_ = false;
  base::ForkGuard started_in_;  ///< written before `has_run_`
  std::atomic<bool> has_run_ = false;

  std::mutex requests_mutex_;  // guards the next three members
  bool is_started_ = false;
  bool must_stop_ = false;
  std::optional<std::string> abort_reason_;
  std::condition_variable requested_;

  std::mutex thread_mutex_;  // guards `thread_`
  std::thread thread_;
};

Server::Server(ServerOptions options, ServerParts parts)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(parts))) {}

Server::~Server() {
  if (impl_->is_inherited()) {
    base::abandon(impl_);
    return;
  }
  impl_->begin_stop();
  if (impl_->wait().code == Errc::would_deadlock)
    base::rule_broken("A dht::Server was destroyed in a handler. Call begin_stop there, and destroy it elsewhere");
  impl_->lasting().placement.close();
  impl_->table().detach_users();
}

void Server::start() { impl_->start(); }

void Server::wait_until_ready(std::chrono::milliseconds timeout) {
  if (impl_->is_inherited()) throw std::system_error(Errc::stopped, base::kInheritedText);
  if (!is_ready() && base::HandlerScope::is_inside()) throw std::system_error(make_error_code(Errc::would_deadlock));
  if (!base::poll_until([this] { return is_ready() || !impl_->is_running(); }, timeout))
    node::throw_not_ready(status(), timeout);
  if (!impl_->is_running()) throw std::system_error(Errc::stopped, "the server is not started, or has ended");
}

void Server::when_ready(std::chrono::milliseconds timeout, const std::stop_token& stop,
                        Function<void(std::error_code)> handler) {
  const auto look = [this]() -> std::optional<std::error_code> {
    if (!impl_->is_running()) return Errc::stopped;
    return is_ready() ? std::optional(std::error_code()) : std::nullopt;
  };
  node::poll_readiness(table(), look, timeout, stop, std::move(handler));
}

void Server::open_routes() noexcept { impl_->lasting().defers_routes = false; }

void Server::leave() {
  base::await_status(!base::HandlerScope::is_inside(), [this](StatusHandler handler) { leave(std::move(handler)); });
}

void Server::leave(StatusHandler handler) {
  if (const auto service = impl_->service()) return service->node().leave_if_it_fits(std::move(handler));
  const base::HandlerScope scope;
  handler({Errc::stopped, "the server does not run; nothing was changed"});
}

void Server::stop() {
  if (!base::HandlerScope::is_inside()) impl_->begin_stop();
  if (const Status end = impl_->wait()) throw std::system_error(end.code, end.message);
}

void Server::begin_stop() { impl_->begin_stop(); }

void Server::abort(std::string_view reason) { impl_->abort(reason); }

Status Server::wait() { return impl_->wait(); }

Table& Server::table() noexcept { return impl_->table(); }

Placement& Server::placement() noexcept { return impl_->lasting().placement; }

const NodeMetrics& Server::metrics() const noexcept { return impl_->lasting().metrics; }

bool Server::is_ready() const {
  const auto service = impl_->service();
  return service && service->node().is_ready();
}

Address Server::address() const {
  const auto service = impl_->service();
  return service ? service->node().address() : Address{};
}

NodeStatus Server::status() const {
  const auto service = impl_->service();
  return service ? service->node().status() : NodeStatus{};
}

}  // namespace dht
