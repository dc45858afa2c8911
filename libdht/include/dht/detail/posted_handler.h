// PostedHandler: takes the result of a table's operation to an Asio handler. Not for direct use: see dht/asio.h.
//
// Thread rule: a PostedHandler is called once, from any thread.
#pragma once

#include <list>
#include <memory>
#include <mutex>
#include <tuple>
#include <utility>

#include <asio/associated_cancellation_slot.hpp>
#include <asio/associated_executor.hpp>
#include <asio/execution/context.hpp>
#include <asio/execution_context.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <asio/query.hpp>
#include <asio/system_executor.hpp>

namespace dht::detail {

/// The handlers of one execution context that wait for a table.
struct WaitingHandlers {
  using List = std::list<std::shared_ptr<void>>;

  std::recursive_mutex mutex;  ///< recursive, because a context that shuts down destroys a handler inside `post`
  List all;
  bool has_context = true;
};

/// Destroys the waiting handlers with their context, as Asio does with those of its own operations.
class WaitingHandlerService final : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;

  explicit WaitingHandlerService(asio::execution_context& context) : service(context) {}

  template <typename Executor>
  static std::shared_ptr<WaitingHandlers> handlers_of(const Executor& executor) {
    if constexpr (requires {
                    static_cast<asio::execution_context&>(asio::query(executor, asio::execution::context));
                  }) {
      asio::execution_context& context = asio::query(executor, asio::execution::context);
      return asio::use_service<WaitingHandlerService>(context).handlers_;
    } else {
      return std::make_shared<WaitingHandlers>();
    }
  }

 private:
  void shutdown() override {
    WaitingHandlers::List destroyed;
    const std::lock_guard lock(handlers_->mutex);
    handlers_->has_context = false;
    destroyed.swap(handlers_->all);
  }

  std::shared_ptr<WaitingHandlers> handlers_ = std::make_shared<WaitingHandlers>();
};

/// Calls an Asio handler on its executor, always by `post`. So the handler never runs inside the initiating call or
/// inside a call of the table, and it may destroy the table.
template <typename Handler>
class PostedHandler {
 public:
  explicit PostedHandler(Handler handler) {
    const Executor executor = asio::get_associated_executor(handler, asio::system_executor());
    auto waiting = std::make_shared<Waiting>(Waiting{std::move(handler), Work(executor)});
    handlers_ = WaitingHandlerService::handlers_of(executor);
    const std::lock_guard lock(handlers_->mutex);
    if (handlers_->has_context) place_ = handlers_->all.insert(handlers_->all.end(), std::move(waiting));
  }
  PostedHandler(PostedHandler&& other) noexcept = default;
  PostedHandler& operator=(PostedHandler&& other) = delete;
  ~PostedHandler() {
    if (!handlers_) return;
    const std::lock_guard lock(handlers_->mutex);
    take();
  }

  template <typename... Results>
  void operator()(Results... results) {
    const std::shared_ptr<WaitingHandlers> handlers = handlers_;
    auto values = std::make_tuple(std::move(results)...);  // if they are dropped, then after the lock
    const std::lock_guard lock(handlers->mutex);
    std::shared_ptr<Waiting> waiting = take();
    handlers_.reset();
    if (!waiting) return;
    const Executor executor = waiting->work.get_executor();
    asio::post(executor, [waiting = std::move(waiting), values = std::move(values)]() mutable {
      auto slot = asio::get_associated_cancellation_slot(waiting->handler);
      if (slot.is_connected()) slot.clear();
      waiting->work.reset();
      std::apply(std::move(waiting->handler), std::move(values));
    });
  }

  /// Makes `object` end with the handler, because it may use the handler's context. Call this before the operation.
  void keep(std::shared_ptr<void> object) {
    const std::lock_guard lock(handlers_->mutex);
    if (handlers_->has_context) static_cast<Waiting*>(place_->get())->kept = std::move(object);
  }

  /// Runs a step of the operation on the handler's executor.
  template <typename Task>
  void post(Task task) {
    const std::shared_ptr<WaitingHandlers> handlers = handlers_;
    const std::lock_guard lock(handlers->mutex);
    if (handlers->has_context) asio::post(static_cast<Waiting*>(place_->get())->work.get_executor(), std::move(task));
  }

 private:
  using Executor = asio::associated_executor_t<Handler, asio::system_executor>;
  using Work = asio::executor_work_guard<Executor>;
  struct Waiting {
    Handler handler;
    Work work;
    std::shared_ptr<void> kept{};
  };

  /// Call this under the mutex.
  std::shared_ptr<Waiting> take() {
    if (!handlers_->has_context) return nullptr;
    std::shared_ptr<Waiting> waiting = std::static_pointer_cast<Waiting>(*place_);
    handlers_->all.erase(place_);
    return waiting;
  }

  std::shared_ptr<WaitingHandlers> handlers_;  ///< null after the call
  WaitingHandlers::List::iterator place_;
};

/// True for the handler of a plain `asio::use_future`, which runs no code of the program.
template <typename Handler>
inline constexpr bool kOnlySetsPromise = false;
template <template <typename, typename> typename Template, typename... Results, typename Allocator>
inline constexpr bool kOnlySetsPromise<Template<void(Results...), Allocator>> =
    requires(Template<void(Results...), Allocator> handler) {
  handler.get_future();
};

/// Sets the promise at once. Asio would start a pool of threads for that, with which a forked child hangs.
template <typename Handler>
requires kOnlySetsPromise<Handler>
class PostedHandler<Handler> {
 public:
  explicit PostedHandler(Handler handler) : handler_(std::move(handler)) {}

  void operator()(auto... results) { handler_(std::move(results)...); }
  void keep(std::shared_ptr<void> object) { kept_ = std::move(object); }
  void post(auto task) { asio::post(asio::get_associated_executor(handler_), std::move(task)); }

 private:
  Handler handler_;
  std::shared_ptr<void> kept_;
};

}  // namespace dht::detail
