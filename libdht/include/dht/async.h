// The `async_` forms of all calls that block, for `co_await`, futures and any other completion token of Asio. This
// header adds the calls that consist of several operations to those of dht/asio.h, and the rules there hold here, too.
//
//   dht::Lock lock = co_await dht::async_lock(table, "lock:report", asio::use_awaitable);
//
// Each of them can be cancelled. A TypedTable needs to be valid only during the call. The calls for Hash, Set and
// SortedSet are in dht/async_collections.h, which this header includes.
//
// Thread rule: as in dht/asio.h.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include <asio/awaitable.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>

#include <dht/asio.h>
#include <dht/async_collections.h>
#include <dht/collections.h>
#include <dht/detail/converting.h>
#include <dht/detail/transaction_loop.h>
#include <dht/lock.h>
#include <dht/mirror.h>
#include <dht/typed_table.h>

namespace dht {
namespace detail {

template <typename Token, typename Result, typename Convert>
auto async_converted_update(Table& table, std::string key, auto function, const UpdateOptions& options,
                            std::remove_reference_t<Token>& token, Convert convert) {
  return async_stoppable<Token, void(std::error_code, Result)>(
      kWriteCancellation, token,
      [&table, key = std::move(key), function = std::move(function), options, convert](std::stop_token stop,
                                                                                       auto done) mutable {
        auto kept = std::make_shared<decltype(function)>(std::move(function));
        const auto call = [kept = kept.get()](const std::optional<Entry>& old) { return (*kept)(old); };
        done.keep(std::move(kept));
        const auto shared = std::make_shared<decltype(done)>(std::move(done));
        start_update(
            table, std::move(key), call, options, std::move(stop),
            [shared](Function<void()> step) { shared->post(std::move(step)); },
            converting([shared](std::error_code error, Result result) { (*shared)(error, std::move(result)); },
                       convert));
      });
}

template <typename Token, typename Result, typename Convert>
auto async_requested_lock(Table& table, std::string_view key, LockOptions options,
                          std::remove_reference_t<Token>& token, Convert convert) {
  return async_stoppable<Token, void(std::error_code, Result)>(
      kWriteCancellation, token,
      [&table, key = std::string(key), options = std::move(options), convert](std::stop_token stop, auto done) mutable {
        Lock::request(table, key, std::move(options), std::move(stop), converting(std::move(done), convert));
      });
}

template <typename Token>
auto async_end(TransactionLoop& loop, bool has_thrown, Token& token) {
  return async_stoppable<Token&, void(std::error_code, AttemptVerdict)>(
      kWriteCancellation, token,
      [&loop, has_thrown](const std::stop_token& stop, auto done) { loop.end(has_thrown, stop, std::move(done)); });
}

template <typename Token>
auto async_pause(TransactionLoop& loop, Duration time, Token& token) {
  return async_stoppable<Token&, void(std::error_code)>(
      asio::cancellation_type::none, token,
      [&loop, time](const std::stop_token& /*stop*/, auto done) { loop.pause(time, std::move(done)); });
}

}  // namespace detail

// Table.

/// Like `Table::update`. The handler's signature: void(std::error_code, std::optional<Entry>). `function` runs on the
/// handler's executor, and must not throw.
template <std::invocable<const std::optional<Entry>&> Update, typename Token>
auto async_update(Table& table, std::string_view key, Update function, const UpdateOptions& options, Token&& token) {
  return detail::async_converted_update<Token, std::optional<Entry>>(
      table, std::string(key), std::move(function), options, token,
      [](std::error_code /*error*/, std::optional<Entry> entry) { return entry; });
}
template <std::invocable<const std::optional<Entry>&> Update, typename Token>
auto async_update(Table& table, std::string_view key, Update function, Token&& token) {
  return async_update(table, key, std::move(function), UpdateOptions{}, std::forward<Token>(token));
}

/// Like `Table::compare_and_set`. The handler's signature: void(std::error_code, Version).
template <typename Token>
auto async_compare_and_set(Table& table, std::string_view key, Version expected, std::string_view value, Ttl ttl,
                           Token&& token) {
  const WriteOptions options{.precondition = Precondition::matches(expected), .ttl = ttl};
  return detail::async_operation<Token, Version>(
      table, detail::kWriteCancellation, token,
      [&table, key = std::string(key), value = std::string(value), options](auto done) {
        return table.put(key, value, options, detail::converting(std::move(done), [](auto& error, WriteResult written) {
                           const Version version = error ? 0 : written.version;
                           if (error == Errc::precondition_failed) error.clear();
                           return version;
                         }));
      });
}
template <typename Token>
auto async_compare_and_set(Table& table, std::string_view key, Version expected, std::string_view value,
                           Token&& token) {
  return async_compare_and_set(table, key, expected, value, Ttl(), std::forward<Token>(token));
}

/// Like `Table::try_transact`. The handler's signature: void(std::error_code, std::optional<TransactionResult>).
template <typename Token>
auto async_try_transact(Table& table, std::span<const TransactionStep> steps, const TransactionOptions& options,
                        Token&& token) {
  return detail::async_operation<Token, std::optional<TransactionResult>>(
      table, detail::kWriteCancellation, token, [&table, steps = OwnedSteps(steps), options](auto done) {
        return table.transact(steps.get(), options, detail::converting(std::move(done), [](auto& error, auto result) {
                                auto applied = error ? std::nullopt : std::optional(std::move(result));
                                if (error == Errc::precondition_failed) error.clear();
                                return applied;
                              }));
      });
}
template <typename Token>
auto async_try_transact(Table& table, std::span<const TransactionStep> steps, Token&& token) {
  return async_try_transact(table, steps, TransactionOptions{}, std::forward<Token>(token));
}

template <typename Token, typename Steps = std::initializer_list<TransactionStep>>
requires detail::StepRange<Steps> || std::same_as<Steps, std::initializer_list<TransactionStep>>
auto async_try_transact(Table& table, Steps&& steps, const TransactionOptions& options, Token&& token) {
  return async_try_transact(table, detail::collect_steps(steps), options, std::forward<Token>(token));
}
template <typename Token, typename Steps = std::initializer_list<TransactionStep>>
requires detail::StepRange<Steps> || std::same_as<Steps, std::initializer_list<TransactionStep>>
auto async_try_transact(Table& table, Steps&& steps, Token&& token) {
  return async_try_transact(table, detail::collect_steps(steps), std::forward<Token>(token));
}

#if defined(ASIO_HAS_CO_AWAIT)
namespace detail {
template <typename Body, typename Result = typename ResultOf<Body>::value_type>
asio::awaitable<Result> run_async_transaction(Table& table, Body function, TransactionOptions options,
                                              std::error_code* error) {
  const std::shared_ptr<TransactionLoop> loop = TransactionLoop::make(table, options);
  const bool has_timers = table.time_source() != nullptr;
  std::optional<std::conditional_t<std::is_void_v<Result>, bool, Result>> result;
  std::exception_ptr thrown;
  AttemptVerdict verdict{.pause = Duration{0}};
  while (verdict.pause) {
    if (verdict.pause > Duration{0} && has_timers) {
      co_await async_pause(*loop, *verdict.pause, asio::use_awaitable);
    } else if (verdict.pause > Duration{0}) {
      asio::steady_timer timer(co_await asio::this_coro::executor, *verdict.pause);
      co_await timer.async_wait(asio::use_awaitable);
    }
    thrown = nullptr;
    try {
      if constexpr (std::is_void_v<Result>) {
        co_await function(loop->begin());
      } else {
        result.emplace(co_await function(loop->begin()));
      }
    } catch (...) {
      thrown = std::current_exception();
    }
    verdict = co_await async_end(*loop, thrown != nullptr, asio::use_awaitable);
  }
  loop->report(verdict.error, thrown, error);
  if constexpr (std::default_initializable<Result>) {
    if (error != nullptr && *error) co_return Result();
  }
  if constexpr (!std::is_void_v<Result>) co_return std::move(result).value();
}
}  // namespace detail

/// `transact` (dht/transact.h) for a function that is a coroutine, and reads by `async_get(t, key, use_awaitable)` and
/// the like. The result is an awaitable, so pass it to `asio::co_spawn` for any other token.
template <std::invocable<Transaction&> Body>
auto async_transact(Table& table, Body function, const TransactionOptions& options, asio::use_awaitable_t<> = {}) {
  return detail::run_async_transaction(table, std::move(function), options, nullptr);
}
template <std::invocable<Transaction&> Body>
auto async_transact(Table& table, Body function, asio::use_awaitable_t<> = {}) {
  return detail::run_async_transaction(table, std::move(function), {}, nullptr);
}
/// Sets `error` as the blocking form does. A cancellation and the end of the table may still throw.
template <std::invocable<Transaction&> Body>
auto async_transact(Table& table, Body function, const TransactionOptions& options, std::error_code& error) {
  using Result = typename detail::ResultOf<Body>::value_type;
  static_assert(std::is_void_v<Result> || std::default_initializable<Result>, "an error needs a default result");
  return detail::run_async_transaction(table, std::move(function), options, &error);
}
template <std::invocable<Transaction&> Body>
auto async_transact(Table& table, Body function, std::error_code& error) {
  return async_transact(table, std::move(function), TransactionOptions{}, error);
}
#endif

/// Like `wait_until_ready` of a Client, Node or Server. The handler's signature: void(std::error_code).
template <typename Target, typename Token>
auto async_wait_until_ready(Target& target, std::chrono::milliseconds timeout, Token&& token) {
  return detail::async_stoppable<Token, void(std::error_code)>(
      asio::cancellation_type::all, token, [&target, timeout](const std::stop_token& stop, auto done) {
        target.when_ready(timeout, stop, std::move(done));
      });
}
template <typename Target, typename Token>
auto async_wait_until_ready(Target& target, Token&& token) {
  return async_wait_until_ready(target, kDefaultReadyTimeout, std::forward<Token>(token));
}

// Lock. The destructor of a lock from these calls does not block: it only sends the release.

/// Like the constructor of Lock. The handler's signature: void(std::error_code, Lock).
template <typename Token>
auto async_lock(Table& table, std::string_view key, const LockOptions& options, Token&& token) {
  LockOptions waiting = options;
  waiting.wait = options.wait.value_or(std::chrono::milliseconds::max());
  return detail::async_requested_lock<Token, Lock>(table, key, std::move(waiting), token,
                                                   [](std::error_code& error, std::optional<Lock> lock) {
                                                     if (!error && !lock) error = Errc::conflict;
                                                     return lock ? *std::move(lock) : Lock();
                                                   });
}
template <typename Token>
auto async_lock(Table& table, std::string_view key, Token&& token) {
  return async_lock(table, key, LockOptions{}, std::forward<Token>(token));
}

/// Like `Lock::try_acquire`. The handler's signature: void(std::error_code, std::optional<Lock>).
template <typename Token>
auto async_try_lock(Table& table, std::string_view key, const LockOptions& options, Token&& token) {
  return detail::async_requested_lock<Token, std::optional<Lock>>(
      table, key, options, token, [](std::error_code /*error*/, std::optional<Lock> lock) { return lock; });
}
template <typename Token>
auto async_try_lock(Table& table, std::string_view key, Token&& token) {
  return async_try_lock(table, key, LockOptions{}, std::forward<Token>(token));
}

/// Like `Lock::release`. The handler's signature: void(std::error_code). After an error the entry expires.
template <typename Token>
auto async_release(Lock& lock, Token&& token) {
  return detail::async_stoppable<Token, void(std::error_code)>(
      detail::kWriteCancellation, token,
      [&lock](const std::stop_token& stop, auto done) { lock.request_release(stop, std::move(done)); });
}

// Mirror.

/// Like the constructor of Mirror. The handler's signature: void(std::error_code, Mirror).
template <typename Token>
auto async_mirror(Table& table, std::string_view prefix, const MirrorOptions& options, Token&& token) {
  return detail::async_stoppable<Token, void(std::error_code, Mirror)>(
      asio::cancellation_type::all, token,
      [&table, prefix = std::string(prefix), options](const std::stop_token& stop, auto done) {
        Mirror::open(table, prefix, options, stop, std::move(done));
      });
}
template <typename Token>
auto async_mirror(Table& table, std::string_view prefix, Token&& token) {
  return async_mirror(table, prefix, MirrorOptions{}, std::forward<Token>(token));
}

/// Like `Mirror::sync`. The handler's signature: void(std::error_code).
template <typename Token>
auto async_sync(Mirror& mirror, Token&& token) {
  return detail::async_stoppable<Token, void(std::error_code)>(
      asio::cancellation_type::all, token, [&mirror](const std::stop_token& stop, auto done) {
        mirror.sync(stop, [done = std::move(done)](const Status& status) mutable { done(status.code); });
      });
}

// TypedTable. The handlers get a std::error_code, and the result of the blocking call.

template <typename T, typename ValueCodec, typename Token>
auto async_get(const TypedTable<T, ValueCodec>& view, std::string_view key, const ReadOptions& options, Token&& token) {
  return detail::async_operation<Token, std::optional<T>>(
      view.table(), asio::cancellation_type::all, token,
      [view, key = std::string(key), options](auto done) { return view.get(key, options, std::move(done)); });
}
template <typename T, typename ValueCodec, typename Token>
auto async_get(const TypedTable<T, ValueCodec>& view, std::string_view key, Token&& token) {
  return async_get(view, key, ReadOptions{}, std::forward<Token>(token));
}

/// Cannot be cancelled.
template <typename T, typename ValueCodec, typename Token, typename Keys = std::initializer_list<std::string_view>>
auto async_multi_get(const TypedTable<T, ValueCodec>& view, Keys&& keys, const ReadOptions& options, Token&& token) {
  return detail::async_stoppable<Token, void(std::error_code, std::vector<std::optional<T>>)>(
      asio::cancellation_type::none, token,
      [view, keys = detail::collect_keys(keys), options](const std::stop_token& /*stop*/, auto done) {
        view.multi_get(keys, options, std::move(done));
      });
}
template <typename T, typename ValueCodec, typename Token, typename Keys = std::initializer_list<std::string_view>>
auto async_multi_get(const TypedTable<T, ValueCodec>& view, Keys&& keys, Token&& token) {
  return async_multi_get(view, keys, ReadOptions{}, std::forward<Token>(token));
}

template <typename T, typename ValueCodec, typename Token>
auto async_put(const TypedTable<T, ValueCodec>& view, std::string_view key, const std::type_identity_t<T>& value,
               const WriteOptions& options, Token&& token) {
  return async_put(view.table(), view.full_key(key), ValueCodec::encode(value), options, std::forward<Token>(token));
}
template <typename T, typename ValueCodec, typename Token>
auto async_put(const TypedTable<T, ValueCodec>& view, std::string_view key, const std::type_identity_t<T>& value,
               Token&& token) {
  return async_put(view, key, value, WriteOptions{}, std::forward<Token>(token));
}

template <typename T, typename ValueCodec, typename Token>
auto async_erase(const TypedTable<T, ValueCodec>& view, std::string_view key, const WriteOptions& options,
                 Token&& token) {
  return async_erase(view.table(), view.full_key(key), options, std::forward<Token>(token));
}
template <typename T, typename ValueCodec, typename Token>
auto async_erase(const TypedTable<T, ValueCodec>& view, std::string_view key, Token&& token) {
  return async_erase(view, key, WriteOptions{}, std::forward<Token>(token));
}

/// `function` runs on the handler's executor, and must not throw.
template <typename T, typename ValueCodec, std::invocable<std::optional<T>> Update, typename Token>
auto async_update(const TypedTable<T, ValueCodec>& view, std::string_view key, Update function,
                  const UpdateOptions& options, Token&& token) {
  using View = TypedTable<T, ValueCodec>;
  return detail::async_converted_update<Token, std::optional<T>>(
      view.table(), view.full_key(key), View::on_bytes(std::move(function)), options, token,
      [](std::error_code& error, const std::optional<Entry>& entry) { return View::decode(entry, error); });
}
template <typename T, typename ValueCodec, std::invocable<std::optional<T>> Update, typename Token>
auto async_update(const TypedTable<T, ValueCodec>& view, std::string_view key, Update function, Token&& token) {
  return async_update(view, key, std::move(function), UpdateOptions{}, std::forward<Token>(token));
}

template <typename T, typename ValueCodec, typename Token>
requires requires(const TypedTable<T, ValueCodec>& view) { view.increment(""); }
auto async_increment(const TypedTable<T, ValueCodec>& view, std::string_view key, std::int64_t amount,
                     const IncrementOptions& options, Token&& token) {
  return async_increment(view.table(), view.full_key(key), amount, options, std::forward<Token>(token));
}
template <typename T, typename ValueCodec, typename Token>
auto async_increment(const TypedTable<T, ValueCodec>& view, std::string_view key, std::int64_t amount, Token&& token) {
  return async_increment(view, key, amount, IncrementOptions{}, std::forward<Token>(token));
}

}  // namespace dht
