// A service in coroutines: it adds up the orders of a shop. Several processes may run it, and a lock picks one.
//
// The shop adds to the counter "billing:due". The price is a setting, "config/price".
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <system_error>

#include <asio/awaitable.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>

#include <dht/async.h>

/// Turns the due orders into revenue, until the lock is lost.
inline asio::awaitable<void> bill_orders(dht::Table& table, const dht::Lock& lock, const dht::Mirror& config) {
  using Step = dht::TransactionStep;
  const dht::TypedTable<std::int64_t> numbers{table, "billing:"};
  const std::string due = numbers.full_key("due");
  const std::string revenue = numbers.full_key("revenue");
  while (lock.is_held()) {
    const std::optional<dht::Entry> seen = co_await dht::async_get(table, due, asio::use_awaitable);
    const std::int64_t orders = (co_await dht::async_get(numbers, "due", asio::use_awaitable)).value_or(0);
    if (orders == 0) {
      co_await dht::async_wait_for_change(table, due, version_of(seen), std::chrono::seconds(5), asio::use_awaitable);
      continue;
    }
    const std::optional<dht::Entry> setting = config.get("config/price");
    const std::int64_t price = setting ? dht::Codec<std::int64_t>::decode(setting->value.view()).value_or(1) : 1;
    // Without the guard, a holder that was paused could bill the same orders as its successor.
    const std::array steps{lock.guard(), Step::add(due, -orders), Step::add(revenue, orders * price)};
    if (!co_await dht::async_try_transact(table, steps, asio::use_awaitable)) co_return;

    const auto keep_largest = [orders](std::optional<std::int64_t> old) { return std::max(old.value_or(0), orders); };
    co_await dht::async_update(numbers, "largest", keep_largest, asio::use_awaitable);
  }
}

/// Runs until it is cancelled. Throws the errors of the table.
inline asio::awaitable<void> run_billing(dht::Table& table) {
  dht::Lock lock;
  std::exception_ptr failure;
  try {
    const dht::Mirror config = co_await dht::async_mirror(table, "config/", asio::use_awaitable);
    for (;;) {
      lock = co_await dht::async_lock(table, "billing:lock", asio::use_awaitable);
      co_await bill_orders(table, lock, config);
    }
  } catch (const std::system_error&) {
    failure = std::current_exception();
  }
  co_await asio::this_coro::throw_if_cancelled(false);
  const asio::cancellation_state state = co_await asio::this_coro::cancellation_state;
  const bool is_cancelled = state.cancelled() != asio::cancellation_type::none;
  // A successor need not wait for the lock's expiry.
  co_await asio::this_coro::reset_cancellation_state();
  co_await dht::async_release(lock, asio::use_awaitable);
  if (!is_cancelled) std::rethrow_exception(failure);
}
