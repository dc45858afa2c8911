// The only file of the library that uses Asio's internals. Before you allow a newer version of Asio, compare its
// `epoll_reactor` and `scheduler` with the comments here, and run unit_net with it.
#include "net/own_loop.h"

#include <asio/version.hpp>

#if defined(ASIO_HAS_EPOLL) && !defined(ASIO_HAS_IO_URING_AS_DEFAULT) && ASIO_VERSION >= 102200 && ASIO_VERSION < 103700

#include <cstddef>
#include <cstdint>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include <asio/detail/reactor.hpp>
#include <asio/detail/reactor_op.hpp>
#include <asio/post.hpp>
#include <sys/epoll.h>

namespace dht::net {
namespace {

using Reactor = asio::detail::reactor;
using Registration = Reactor::descriptor_state;
using LoopOperation = asio::detail::scheduler_operation;

Registration*& registration_of(asio::ip::tcp::socket& socket);
std::uint32_t& wanted_events(Registration& registration);
std::uint32_t latest_events(Registration& registration);

/// Defines the three functions above. Asio has no interface for EPOLLRDHUP, but an explicit instantiation may name
/// private members.
template <auto Implementation, auto Wanted, auto Latest>
struct ReactorAccess {
  friend Registration*& registration_of(asio::ip::tcp::socket& socket) {
    return (socket.*Implementation).get_implementation().reactor_data_;
  }
  friend std::uint32_t& wanted_events(Registration& registration) { return registration.*Wanted; }
  friend std::uint32_t latest_events(Registration& registration) {
    return ((LoopOperation&)registration).*Latest;  // only this form of cast reaches a private base
  }
};
template struct ReactorAccess<&asio::basic_socket<asio::ip::tcp>::impl_, &Registration::registered_events_,
                              &LoopOperation::task_result_>;

/// Waits in the reactor, which owns it. The reactor may try an operation at once, and then tries it at each event.
class InputWait final : public asio::detail::reactor_op {
 public:
  InputWait(bool refuses_first_try, Function<void()>&& handler)
      : reactor_op(std::error_code(), &on_try, &on_completion),
        refuses_try_(refuses_first_try),
        handler_(std::move(handler)) {}

 private:
  static status on_try(reactor_op* self) {
    return std::exchange(static_cast<InputWait*>(self)->refuses_try_, false) ? not_done : done;
  }
  /// `loop` is null if the loop is being destroyed.
  static void on_completion(void* loop, LoopOperation* self, const std::error_code& /*error*/, std::size_t /*count*/) {
    const std::unique_ptr<InputWait> wait(static_cast<InputWait*>(self));
    if (loop != nullptr) wait->handler_();
  }

  bool refuses_try_;
  Function<void()> handler_;
};

/// Takes the place of Asio's reactor, whose key it inherits.
class TurnReactor final : public Reactor, public LoopTurns {
 public:
  explicit TurnReactor(asio::execution_context& loop) : Reactor(loop), loop_(static_cast<asio::io_context&>(loop)) {}

  void at_end_of_turn(Function<void()> task) override {
    if (!loop_.get_executor().running_in_this_thread()) return asio::post(loop_, std::move(task));
    waiting_.push_back(std::move(task));
  }

  void poll_next() noexcept override { is_idle_ = false; }

  /// Events are edge-triggered, and one event may stand for the last bytes and for the end of the connection. So a
  /// short read proves that nothing is left only if the latest event has reported no more than bytes.
  void when_readable(asio::ip::tcp::socket& socket, bool is_drained, Function<void()> handler) override {
    constexpr std::uint32_t kBeyondBytes = EPOLLRDHUP | EPOLLHUP | EPOLLERR;
    Registration*& registration = registration_of(socket);
    if (registration == nullptr) return asio::post(loop_, std::move(handler));  // the socket is closed
    // If the reactor does not try at once, it passes the wanted events to the kernel, which reports the present state.
    const bool tries_at_once = (wanted_events(*registration) & EPOLLRDHUP) != 0;
    wanted_events(*registration) |= EPOLLRDHUP;
    const bool refuses = tries_at_once && is_drained && (latest_events(*registration) & kBeyondBytes) == 0;
    start_op(read_op, socket.native_handle(), registration,
             std::make_unique<InputWait>(refuses, std::move(handler)).release(), false, tries_at_once);
  }

 private:
  /// Called between two turns, without a lock. `timeout_us` is zero if handlers are ready. Handlers that this thread
  /// posts meanwhile go into `ready`.
  void run(long timeout_us, asio::detail::op_queue<LoopOperation>& ready) override {
    running_.swap(waiting_);
    for (Function<void()>& task : running_)
      task();
    running_.clear();
    const bool is_idle = timeout_us != 0 && ready.empty() && waiting_.empty();
    const bool was_idle = std::exchange(is_idle_, is_idle);
    if (is_idle || !was_idle) Reactor::run(is_idle ? timeout_us : 0, ready);
  }

  void shutdown() override {
    Reactor::shutdown();
    waiting_.clear();
    running_.clear();
  }

  asio::io_context& loop_;
  std::vector<Function<void()>> waiting_;
  std::vector<Function<void()>> running_;
  bool is_idle_ = false;  ///< no work was ready before the latest poll
};

/// Only a loop with a TurnReactor has this service.
class OwnLoopMark final : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;

  explicit OwnLoopMark(asio::execution_context& loop) : service(loop) {}

 private:
  void shutdown() override {}
};

}  // namespace

OwnLoop::OwnLoop() : io_context(1) {
  asio::make_service<TurnReactor>(*this).init_task();
  asio::make_service<OwnLoopMark>(*this);
}

LoopTurns* LoopTurns::of(asio::execution_context& loop) {
  return asio::has_service<OwnLoopMark>(loop) ? &static_cast<TurnReactor&>(asio::use_service<Reactor>(loop)) : nullptr;
}

}  // namespace dht::net

#else

namespace dht::net {

OwnLoop::OwnLoop() : io_context(1) {}

LoopTurns* LoopTurns::of(asio::execution_context& /*loop*/) { return nullptr; }

}  // namespace dht::net

#endif
