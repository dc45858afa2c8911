// Watch on a FakeTable.
#include <chrono>
#include <optional>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>
#include <dht/watch.h>

namespace dht::testing::watch_test {
namespace {

using namespace std::chrono_literals;
using Kind = WatchEvent::Kind;

std::string text_of(const WatchEvent& event) {
  std::string text(to_string(event.kind));
  if (event.kind == Kind::put) text += " " + event.key + "=" + std::string(event.entry.value.view());
  if (event.kind == Kind::erase) text += " " + event.key + " " + std::string(to_string(event.cause));
  return text;
}

TEST_CASE("watch: the entries, synced, the changes, and progress") {
  FakeTable table;
  table.put("a/1", "x");
  table.put("b/1", "x");
  Watch watch{table, {.prefix = "a/"}};
  CHECK(text_of(watch.next()) == "put a/1=x");
  CHECK(text_of(watch.next()) == "synced");
  table.erase("a/1");
  table.put("b/2", "x");
  table.put("a/2", "y", {.ttl = 1s});
  table.advance_time(1s);
  CHECK(text_of(watch.next()) == "erase a/1 client");
  CHECK(text_of(watch.next()) == "put a/2=y");
  CHECK(text_of(watch.next()) == "erase a/2 expiry");
  std::string last;
  watch.next([&](std::error_code, const WatchEvent& event) { last = text_of(event); });
  table.advance_time(5s);
  CHECK(last == "progress");
}

TEST_CASE("watch: a token resumes it, and lost history resets it") {
  FakeTable table;
  table.put("a/old", "x");
  Watch first{table, {.prefix = "a/", .with_values = false}};
  CHECK(text_of(first.next()) == "put a/old=");
  const std::string token = first.next().token;
  table.put("a/new", "y");
  Watch second{table, {.prefix = "a/", .from = token}};
  CHECK(text_of(second.next()) == "put a/new=y");
  CHECK(text_of(second.next()) == "synced");
  table.erase("a/old");
  table.forget_changes();
  CHECK(text_of(second.next()) == "reset");
  CHECK(text_of(second.next()) == "put a/new=y");
  CHECK(text_of(second.next()) == "synced");
}

TEST_CASE("watch: a bad token throws with its cause") {
  FakeTable table;
  Watch watch{table, {.prefix = "a/", .from = "cut"}};
  CHECK_THROWS_WITH_AS(watch.next(), doctest::Contains("the token has 3 characters"), std::system_error);
}

TEST_CASE("watch: neither an error nor a cancel loses an event") {
  FakeTable table;
  Watch watch{table, {}};
  watch.next();
  std::error_code error;
  watch.next([&](std::error_code failure, const WatchEvent&) { error = failure; });
  watch.cancel();
  CHECK(error == Errc::cancelled);
  table.transact({TransactionStep::put("{t}1", "x"), TransactionStep::put("{t}2", "y")});
  table.fail_next(Errc::not_applied);
  watch.next(error);
  CHECK(error == Errc::not_applied);
  CHECK(text_of(watch.next()) == "put {t}1=x");
  CHECK(text_of(watch.try_next().value()) == "put {t}2=y");
  CHECK_FALSE(watch.try_next());
}

TEST_CASE("watch: a handler that asks for the next event does not fill the stack") {
  FakeTable table;
  for (int i = 0; i < 50'000; ++i)
    table.put(std::to_string(i), "v");
  Watch watch{table, {}};
  int puts = 0;
  const auto pull = [&](const auto& self) -> void {
    watch.next([&puts, self](std::error_code error, const WatchEvent& event) {
      if (error || event.kind != Kind::put) return;
      ++puts;
      self(self);
    });
  };
  pull(pull);
  CHECK(puts == 50'000);
}

}  // namespace
}  // namespace dht::testing::watch_test
