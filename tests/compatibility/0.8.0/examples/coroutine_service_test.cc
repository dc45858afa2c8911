#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "coroutine_service.h"

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

namespace {

using namespace std::chrono_literals;

/// One process of the service. Its coroutines run only in `poll`, so a test can pause it.
struct Process {
  explicit Process(dht::Table& table) {
    asio::co_spawn(loop, run_billing(table),
                   asio::bind_cancellation_slot(
                       stop.slot(), [this](const std::exception_ptr& error) { has_ended_cleanly = !error; }));
    loop.poll();
  }

  bool has_ended_cleanly = false;
  asio::cancellation_signal stop;
  asio::io_context loop;
};

std::string text_of(dht::Table& table, std::string_view key) { return table.get(key).value_or(dht::Entry{}).value; }

TEST_CASE("one of two processes bills at the present price, and the other takes over at a stop") {
  dht::testing::FakeTable table;
  table.put("config/price", "10");
  Process first{table};
  Process second{table};
  table.increment("billing:due", 3);
  second.loop.poll();
  CHECK(text_of(table, "billing:due") == "3");
  first.loop.poll();
  CHECK(text_of(table, "billing:revenue") == "30");

  table.advance_time(1h);
  first.loop.poll();
  first.stop.emit(asio::cancellation_type::terminal);
  first.loop.poll();
  CHECK(first.has_ended_cleanly);
  table.put("config/price", "100");
  table.increment("billing:due", 2);
  second.loop.poll();
  CHECK(text_of(table, "billing:revenue") == "230");
  CHECK(text_of(table, "billing:largest") == "3");
}

TEST_CASE("a process that has lost its lock without knowing it bills nothing") {
  dht::testing::FakeTable table;
  Process paused{table};
  table.put("billing:lock", "another holder", {.ttl = 10s});
  table.increment("billing:due", 3);
  paused.loop.poll();
  CHECK_FALSE(table.get("billing:revenue"));

  table.advance_time(10s);
  paused.loop.poll();
  CHECK(text_of(table, "billing:revenue") == "3");
}

}  // namespace
