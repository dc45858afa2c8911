// Mirror on a FakeTable.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/mirror.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/typed_mirror.h>

namespace dht::testing::mirror_test {
namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

Mirror::ChangeHandler note_in(Lines& lines) {
  return [&lines](const WatchEvent& event) { lines.push_back(std::string(to_string(event.kind)) + " " + event.key); };
}

TEST_CASE("mirror: it has the entries in order, and its handler misses nothing") {
  FakeTable table;
  for (const char* key : {"a/y/1", "a/x/2", "b", "a/x/1"})
    table.put(key, key);
  Lines lines;
  Mirror mirror{table, "a/"};
  CHECK(mirror.get("a/x/1") == table.get("a/x/1"));
  CHECK_FALSE(mirror.get("b"));
  CHECK(mirror.entries("a/x/").size() == 2);
  mirror.on_change(note_in(lines));
  table.erase("a/x/2");
  CHECK(lines == Lines{"put a/x/1", "put a/x/2", "put a/y/1", "erase a/x/2"});
  CHECK(mirror.size() == 2);
}

TEST_CASE("mirror: a typed one has keys without the prefix, and reports a value of another type") {
  FakeTable table;
  table.put("limits/a", "1");
  TypedMirror<int> limits{table, "limits/"};
  Lines lines;
  limits.on_change([&lines](std::error_code error, std::string_view key, std::optional<int> value) {
    lines.push_back(std::string(key) + (error ? "!" : "=" + std::to_string(value.value_or(-1))));
  });
  table.put("limits/b", "2");
  limits.sync();
  CHECK(limits.get("b") == 2);
  CHECK_FALSE(limits.get("limits/b"));
  CHECK(TypedMirror(TypedTable<int>{table, "limits/"}).get("a") == 1);
  CHECK(limits.entries() == TypedMirror<int>::Entries{{"a", 1}, {"b", 2}});

  table.erase("limits/a");
  table.put("limits/b", "two");
  CHECK(lines == Lines{"a=1", "b=2", "a=-1", "b!"});
  CHECK_THROWS_WITH(limits.get("b"), doctest::Contains("\"limits/b\""));
  CHECK_THROWS_WITH(limits.entries(), doctest::Contains("\"limits/b\""));
  std::error_code error;
  CHECK_FALSE(limits.get("b", error));
  CHECK(error == Errc::corrupt);
  CHECK_FALSE(TypedMirror<int>().get("b", error));
  CHECK(error == Errc::stopped);
}

TEST_CASE("mirror: a handler sees a transaction whole") {
  FakeTable table;
  std::vector<std::size_t> sizes;
  Mirror mirror{table, ""};
  mirror.on_change([&](const WatchEvent&) { sizes.push_back(mirror.size()); });
  table.transact({TransactionStep::put("{t}1", "x"), TransactionStep::put("{t}2", "y")});
  CHECK(sizes == std::vector<std::size_t>{2, 2});
}

TEST_CASE("mirror: after an error and a reset it reports only the differences") {
  ManualScheduler scheduler;
  FakeTable table{scheduler};
  for (const char* key : {"changed", "erased", "same"})
    table.put(key, "1");
  Lines lines;
  Mirror mirror{table, ""};
  mirror.on_change(note_in(lines));
  table.fail_next(Errc::not_applied);
  scheduler.run_until([&] { return static_cast<bool>(mirror.status()); });
  lines.clear();
  table.put("changed", "2");
  table.erase("erased");
  table.forget_changes();
  CHECK(mirror.size() == 3);
  scheduler.run_for(1s);
  std::ranges::sort(lines);
  CHECK(lines == Lines{"erase erased", "put changed"});
  CHECK_FALSE(mirror.status());
}

TEST_CASE("mirror: its reads throw while its token is refused, or its cluster is replaced") {
  for (const Errc error : {Errc::access_denied, Errc::conflict}) {
    ManualScheduler scheduler;
    FakeTable table{scheduler};
    table.put("key", "value");
    const Mirror mirror{table, ""};
    table.fail_next(error);
    scheduler.run_until([&] { return static_cast<bool>(mirror.status()); });
    CHECK(mirror.status().code == error);
    CHECK_THROWS_AS(static_cast<void>(mirror.get("key")), std::system_error);
    scheduler.run_for(1min);
    CHECK(mirror.get("key"));
  }
}

TEST_CASE("mirror: above its limit it keeps its entries, says so, and recovers") {
  ManualScheduler scheduler;
  FakeTable table{scheduler};
  table.put("small", "v");
  Mirror mirror{table, "", {.max_bytes = 1000}};
  table.put("large", std::string(2000, 'v'));
  scheduler.run_for(1s);
  CHECK(mirror.status().code == Errc::too_large);
  CHECK(mirror.size() == 1);
  CHECK_THROWS_WITH_AS(Mirror(table, "", {.max_bytes = 1000}), doctest::Contains("max_bytes"), std::system_error);
  table.put("large", "no more");
  scheduler.run_for(20s);
  CHECK_FALSE(mirror.status());
  CHECK(mirror.size() == 2);
}

}  // namespace
}  // namespace dht::testing::mirror_test
