#include <chrono>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

namespace dht::updates {
namespace {

using namespace std::chrono_literals;

std::string appended(const std::optional<Entry>& old) { return std::string(old.value_or(Entry{}).value) + "x"; }

TEST_CASE("update begins again if another writer comes first, and keeps the expiry") {
  testing::FakeTable table;
  CHECK(table.update("key", appended, {.deadline = std::chrono::milliseconds::max(), .ttl = 1min})
            .value_or(Entry{})
            .value == "x");
  int calls = 0;
  const auto result = table.update("key", [&](const std::optional<Entry>& old) {
    if (++calls == 1) table.put("key", "rival", {.ttl = Ttl::keep()});
    return appended(old);
  });
  CHECK(calls == 2);
  CHECK((table.get("key") == Entry{Value("rivalx"), version_of(result), 1min}));
}

TEST_CASE("update writes nothing if the function returns nullopt") {
  testing::FakeTable table;
  const auto leave_it = [](const std::optional<Entry>&) { return std::nullopt; };
  CHECK_FALSE(table.update("key", leave_it));
  const Version version = table.put("key", "value").version;
  CHECK(version_of(table.update("key", leave_it)) == version);
}

TEST_CASE("update never repeats after an unknown outcome") {
  testing::FakeTable table;
  std::error_code error;
  const auto lose_reply = [&](const std::optional<Entry>& old) {
    table.apply_and_fail_next(Errc::outcome_unknown);
    return appended(old);
  };
  table.update("key", lose_reply, {}, error);
  CHECK(error == Errc::outcome_unknown);
  CHECK(table.get("key").value_or(Entry{}).value == "x");
}

TEST_CASE("update gives up before its deadline") {
  testing::FakeTable table;
  int calls = 0;
  std::error_code error;
  const auto always_lose = [&](const std::optional<Entry>& old) {
    ++calls;
    table.advance_time(100ms);
    table.put("key", "rival");
    return appended(old);
  };
  table.update("key", always_lose, {.deadline = 1s}, error);
  CHECK(error == Errc::conflict);
  CHECK(calls == 8);
}

}  // namespace
}  // namespace dht::updates
