// Completion tokens: operations of a Table as callbacks, futures and coroutines.
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <doctest/doctest.h>

#include <dht/asio.h>
#include <dht/testing/fake_table.h>

namespace dht {
namespace {

using namespace std::chrono_literals;
using testing::FakeTable;
using testing::ManualScheduler;

TEST_CASE("a handler runs on its executor, never inside the initiating call") {
  asio::io_context loop;
  FakeTable table;
  table.put("key", "value");
  std::optional<Entry> got;
  async_get(table, "key", asio::bind_executor(loop, [&](std::error_code error, std::optional<Entry> entry) {
              CHECK_FALSE(error);
              got = std::move(entry);
            }));
  CHECK_FALSE(got);
  loop.run();
  REQUIRE(got);
  CHECK(got->value == "value");
}

TEST_CASE("an operation under way keeps the io_context of its handler running") {
  asio::io_context loop;
  FakeTable table;
  ChangeResult change;
  async_wait_for_change(table, "key", 0, 1h, asio::bind_executor(loop, [&](std::error_code error, ChangeResult result) {
                          CHECK_FALSE(error);
                          change = std::move(result);
                        }));
  loop.poll();
  CHECK_FALSE(loop.stopped());
  std::thread([&] { table.put("key", "value"); }).join();  // answers on a thread that is not the loop's
  CHECK_FALSE(change);
  loop.run();
  CHECK(change.entry.value().value == "value");
}

TEST_CASE("a future gives the result or throws") {
  FakeTable table;
  table.put("key", "value");
  CHECK(async_get(table, "key", asio::use_future).get()->value == "value");
  CHECK(async_erase(table, "key", asio::use_future).get().existed);
  CHECK_FALSE(async_get(table, "key", asio::use_future).get());
  // The handler with the error runs in this thread: TSan reports a race if another thread destroys the exception.
  asio::io_context loop;
  table.fail_next(Errc::not_applied);
  auto future = async_get(table, "key", asio::bind_executor(loop, asio::use_future));
  loop.run();
  CHECK_THROWS_AS(future.get(), std::system_error);
}

TEST_CASE("a cancellation reaches the table while the operation is under way, and not afterwards") {
  asio::io_context loop;
  asio::cancellation_signal signal;
  std::optional<FakeTable> table(std::in_place);
  std::error_code error;
  async_wait_for_change(*table, "key", 0, 1h,
                        asio::bind_cancellation_slot(
                            signal.slot(), asio::bind_executor(loop, [&](std::error_code result, ChangeResult change) {
                              CHECK_FALSE(change);
                              error = result;
                            })));
  signal.emit(asio::cancellation_type::total);
  loop.run();
  CHECK(error == Errc::cancelled);
  table.reset();
  signal.emit(asio::cancellation_type::terminal);  // must not touch the table, which is gone
}

TEST_CASE("a write is cancelled only by a cancellation that permits side effects") {
  asio::io_context loop;
  ManualScheduler scheduler;
  FakeTable table(scheduler);
  std::vector<std::error_code> errors;
  const TransactionStep read = TransactionStep::read("key");
  const auto cancel_all = [&](asio::cancellation_type type) {
    asio::cancellation_signal signals[5];
    const auto token = [&](int i) {
      return asio::bind_cancellation_slot(
          signals[i].slot(), asio::bind_executor(loop, [&](std::error_code error, auto) { errors.push_back(error); }));
    };
    async_put(table, "key", "1", token(0));
    async_increment(table, "key", 1, token(1));
    async_expire(table, "key", 30s, token(2));
    async_transact(table, {&read, 1}, token(3));
    async_erase(table, "key", token(4));
    for (asio::cancellation_signal& signal : signals)
      signal.emit(type);
    scheduler.run_until_idle();
    loop.restart();
    loop.run();
    return std::exchange(errors, {});
  };
  CHECK(cancel_all(asio::cancellation_type::total) == std::vector<std::error_code>(5));
  CHECK(cancel_all(asio::cancellation_type::partial) == std::vector<std::error_code>(5, Errc::cancelled));
}

#if defined(ASIO_HAS_CO_AWAIT)
/// Runs a coroutine to its end, and throws what it throws.
void run(asio::awaitable<void> coroutine) {
  asio::io_context loop;
  auto end = asio::co_spawn(loop, std::move(coroutine), asio::use_future);
  loop.run();
  end.get();
}

// GCC misses that Asio's own `operator new` has allocated the coroutine.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmismatched-new-delete"
asio::awaitable<void> use_every_operation(FakeTable& table) {
  const WriteResult first = co_await async_put(table, "{a}1", "x", {.ttl = 30s}, asio::use_awaitable);
  CHECK(co_await async_increment(table, "{a}2", 5, asio::use_awaitable) == 5);
  CHECK(co_await async_expire(table, "{a}2", 10s, asio::use_awaitable));
  const std::string_view keys[] = {"{a}1", "{a}2"};
  const auto both = co_await async_multi_get(table, keys, asio::use_awaitable);
  CHECK(both.at(0)->ttl == 30s);
  CHECK(both.at(1)->ttl == 10s);
  CHECK(co_await async_wait_for_change(table, "{a}1", 0, 1s, asio::use_awaitable));
  // The time is over at once.
  CHECK_FALSE(co_await async_wait_for_change(table, "{a}1", first.version, 0s, asio::use_awaitable));
  const TablePage page = co_await async_list(table, 0, asio::use_awaitable);
  CHECK(page.entries.size() == 2);
  CHECK((co_await async_erase(table, "{a}1", asio::use_awaitable)).existed);
  CHECK_FALSE(co_await async_get(table, "{a}1", asio::use_awaitable));
}
#pragma GCC diagnostic pop

TEST_CASE("a coroutine awaits operations") {
  FakeTable table;
  run(use_every_operation(table));
  CHECK(table.size() == 1);
}

/// Awaits each operation when the strings that it was made with are gone.
asio::awaitable<void> await_late(FakeTable& table) {
  const auto text = [](char letter) { return "{a}" + std::string(100, letter); };
  auto put = async_put(table, text('k'), text('v'), asio::use_awaitable);
  co_await std::move(put);
  auto replace =
      async_put(table, text('k'), text('w'), {.precondition = Precondition::equals(text('v'))}, asio::use_awaitable);
  co_await std::move(replace);
  auto transact = [&] {
    const std::string strings[] = {text('k'), text('w'), text('l'), text('x')};
    const TransactionStep steps[] = {TransactionStep::erase(strings[0], Precondition::equals(strings[1])),
                                     TransactionStep::put(strings[2], strings[3])};
    return async_transact(table, steps, asio::use_awaitable);
  }();
  CHECK((co_await std::move(transact)).steps.at(0).existed);
  auto read = [&] {
    const std::string key = text('l');
    const std::string_view keys[] = {key};
    return async_multi_get(table, keys, asio::use_awaitable);
  }();
  CHECK((co_await std::move(read)).at(0)->value == text('x'));
  auto list = async_list(table, 0, {.prefix = text('l')}, asio::use_awaitable);
  CHECK((co_await std::move(list)).entries.size() == 1);
}

TEST_CASE("an operation owns its keys and values until it begins") {
  FakeTable table;
  run(await_late(table));
}
#endif

}  // namespace
}  // namespace dht
