#include "lifecycle/stop_watchdog.h"

#include <system_error>
#include <utility>

#include "base/handler_scope.h"
#include "base/threads.h"
#include "lifecycle/stop_limit.h"

namespace dhtd {
namespace {

constexpr const char* kStopHangs =
    "the stop hangs, because a thread of this node does not respond, so the node ends as in a crash. The hand-over may "
    "be incomplete: data on disk is kept, but entries that only this node has in memory are lost. Look for a hanging "
    "disk, or a handler that blocks";

}  // namespace

StopWatchdog::StopWatchdog(Parts parts, std::optional<std::chrono::milliseconds> timeout)
    : parts_(std::move(parts)), timeout_(timeout) {}

void StopWatchdog::start() {
  thread_ = dht::base::start_thread("dht-watchdog", [this] {
    const dht::base::HandlerScope scope;
    const Request hanging = watch();
    if (hanging == Request::none) return;
    has_found_hang_ = true;
    const std::error_code code =
        hanging == Request::abort ? make_error_code(dht::Errc::cancelled) : std::make_error_code(std::errc::timed_out);
    parts_.on_hang({code, kStopHangs});
  });
}

bool StopWatchdog::finish() {
  if (!thread_.joinable()) return false;
  std::unique_lock lock(mutex_);
  is_finishing_ = true;
  changed_.notify_one();
  lock.unlock();
  thread_.join();
  lock.lock();
  is_finishing_ = false;
  return has_found_hang_;
}

void StopWatchdog::set_request(Request request) {
  const std::lock_guard lock(mutex_);
  request_ = request;
  changed_.notify_one();
}

StopWatchdog::Request StopWatchdog::watch() {
  StopLimit limit(timeout_);
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return is_finishing_ || request_ != Request::none; });
  while (!changed_.wait_for(lock, StopLimit::kTick, [this] { return is_finishing_; })) {
    limit.on_tick(has_answered_.exchange(false), request_ == Request::abort);
    if (limit.is_exceeded()) return request_;
    lock.unlock();
    parts_.ping();
    lock.lock();
  }
  return Request::none;
}

}  // namespace dhtd
