#include "net/own_loop.h"

#include "net/poller.h"

#ifdef __linux__

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <utility>
#include <vector>

#include <asio/posix/basic_stream_descriptor.hpp>
#include <asio/post.hpp>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/wake_batch.h"

namespace dht::net {
namespace {

class EpollPoller final : public asio::execution_context::service, public Poller {
 public:
  static inline asio::execution_context::id id;

  explicit EpollPoller(asio::execution_context& loop) : service(loop), epoll_(static_cast<asio::io_context&>(loop)) {
    const int handle = ::epoll_create1(EPOLL_CLOEXEC);
    if (handle < 0) throw std::system_error(errno, asio::error::get_system_category(), "epoll");
    std::error_code error;
    epoll_.assign(handle, error);
    if (!error) return;
    ::close(handle);
    throw std::system_error(error, "epoll");
  }

  void at_end_of_turn(Function<void()> task) override {
    epoll_.get_executor().running_in_this_thread() ? queue(tasks_, std::move(task)) : hand_over(std::move(task));
  }
  void last_in_turn(Function<void()> task) override { queue(long_tasks_, std::move(task)); }

  Position add(int handle, Function<void()> on_readable, std::error_code& error) override {
    const auto watch = watches_.insert(watches_.end(), {handle, false, std::move(on_readable), {}});
    error = control(EPOLL_CTL_ADD, *watch, kInputEvents);
    if (error) {
      watches_.erase(watch);
      return {};
    }
    await_events();
    return watch;
  }

  /// The kernel then reports the socket's present state, so room that has appeared since the last write is not missed.
  void wait_writable(Position watch, Function<void()> on_writable) override {
    watch->on_writable = std::move(on_writable);
    const std::error_code error = control(EPOLL_CTL_MOD, *watch, kInputEvents | EPOLLOUT);
    DHT_ASSERT(!error);
  }

  void remove(Position watch) override {
    // Closing is not enough, because a forked child may share the socket.
    ::epoll_ctl(epoll_.native_handle(), EPOLL_CTL_DEL, watch->handle, nullptr);
    watch->handle = -1;
    // The watch must outlive this turn: its handler may be running, and a later event may point to it.
    std::list<Watch> removed;
    removed.splice(removed.end(), watches_, watch);
    at_end_of_turn([removed = std::move(removed)] {});
    if (watches_.empty()) epoll_.cancel();
  }

 private:
  static constexpr std::uint32_t kInputEvents = EPOLLIN | EPOLLRDHUP | EPOLLET;
  static constexpr std::uint32_t kFailureEvents = EPOLLHUP | EPOLLERR;
  /// Further events stay in the kernel until timers and posted tasks have run.
  static constexpr int kEventsInTurn = 128;

  /// The tasks of other threads. A batched wake-up may outlive the loop.
  struct Inbox {
    std::mutex mutex;
    std::shared_mutex posting;  ///< keeps the loop alive; taken after `mutex`
    std::vector<Function<void()>> tasks;
    bool is_posted = false;
    bool is_closed = false;
  };

  void hand_over(Function<void()> task) {
    std::shared_ptr<Inbox> inbox = inbox_;
    {
      const std::lock_guard lock(inbox->mutex);
      if (inbox->is_closed) return;
      inbox->tasks.push_back(std::move(task));
      if (inbox->is_posted) return;
    }
    base::WakeBatch::add([this, inbox = std::move(inbox)] {
      std::unique_lock lock(inbox->mutex);
      if (inbox->tasks.empty() || std::exchange(inbox->is_posted, true)) return;
      const std::shared_lock posting(inbox->posting);
      lock.unlock();  // the woken loop needs it at once
      asio::post(epoll_.get_executor(), [this] { run_inbox(); });
    });
  }

  void run_inbox() noexcept {
    {
      const std::lock_guard lock(inbox_->mutex);
      inbox_->is_posted = false;
      DHT_ASSERT(tasks_.empty());
      tasks_.swap(inbox_->tasks);
    }
    run_turn();
  }

  std::error_code control(int operation, Watch& watch, std::uint32_t events) {
    epoll_event event{.events = events, .data = {.ptr = &watch}};
    if (::epoll_ctl(epoll_.native_handle(), operation, watch.handle, &event) == 0) return {};
    return {errno, asio::error::get_system_category()};
  }

  void queue(std::vector<Function<void()>>& tasks, Function<void()> task) {
    const auto loop = epoll_.get_executor();
    if (!loop.running_in_this_thread() || !takes_tasks_) return asio::post(loop, std::move(task));
    tasks.push_back(std::move(task));
  }

  /// The wait also completes if the descriptor is readable already, as it is if the last turn has left events.
  void await_events() {
    if (watches_.empty() || std::exchange(is_active_, true)) return;
    epoll_.async_wait(asio::posix::descriptor_base::wait_read, [this](std::error_code /*cancelled*/) {
      run_turn();
      is_active_ = false;
      await_events();
    });
  }

  /// Tasks run in two passes, because a server's step queues frames. Further tasks are posted, so a turn always ends.
  void run_turn() noexcept {
    takes_tasks_ = true;
    const int count = ::epoll_wait(epoll_.native_handle(), events_.data(), kEventsInTurn, 0);
    for (std::size_t i = 0; std::cmp_less(i, count); ++i)
      dispatch(*static_cast<Watch*>(events_[i].data.ptr), events_[i].events);
    run_tasks();
    takes_tasks_ = false;
    run_tasks();
  }

  static void dispatch(Watch& watch, std::uint32_t events) {
    const auto has = [&](std::uint32_t wanted) {
      return watch.handle >= 0 && (events & (wanted | kFailureEvents)) != 0;
    };
    if (has(EPOLLRDHUP)) watch.has_peer_closed = true;
    if (has(EPOLLIN)) watch.on_readable();
    if (has(EPOLLOUT) && watch.on_writable) std::exchange(watch.on_writable, {})();
  }

  void run_tasks() {
    for (auto* const tasks : {&tasks_, &long_tasks_}) {
      running_.swap(*tasks);
      for (Function<void()>& task : running_)
        task();
      running_.clear();
    }
  }

  /// A handler may own its socket, whose destructor changes `watches_`. So the handlers are destroyed outside of it.
  void shutdown() override {
    std::vector<Watch> handlers;
    handlers.reserve(watches_.size());
    for (Watch& watch : watches_)
      handlers.push_back({.on_readable = std::move(watch.on_readable), .on_writable = std::move(watch.on_writable)});
    std::vector<Function<void()>> dropped;
    const std::lock_guard lock(inbox_->mutex);
    const std::lock_guard posting(inbox_->posting);
    inbox_->is_closed = true;
    dropped.swap(inbox_->tasks);
  }

  asio::posix::basic_stream_descriptor<asio::io_context::executor_type> epoll_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
  std::list<Watch> watches_;
  std::array<epoll_event, kEventsInTurn> events_{};
  std::vector<Function<void()>> tasks_;
  std::vector<Function<void()>> long_tasks_;
  std::vector<Function<void()>> running_;
  bool is_active_ = false;  ///< a turn runs, or Asio waits for the next one
  bool takes_tasks_ = false;
};

}  // namespace

OwnLoop::OwnLoop() : io_context(1) { asio::make_service<EpollPoller>(*this); }

Poller* Poller::of(asio::execution_context& loop) {
  return asio::has_service<EpollPoller>(loop) ? &asio::use_service<EpollPoller>(loop) : nullptr;
}

}  // namespace dht::net

#else

namespace dht::net {

OwnLoop::OwnLoop() : io_context(1) {}

Poller* Poller::of(asio::execution_context& /*loop*/) { return nullptr; }

}  // namespace dht::net

#endif
