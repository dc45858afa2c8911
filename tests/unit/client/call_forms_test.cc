// Each operation of a Table and a TypedTable can be called with or without options, an error code or a handler.
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>
#include <dht/typed_table.h>

namespace dht::call_forms {
namespace {

using namespace std::chrono_literals;
using Step = TransactionStep;

/// Returns a handler that expects success, and stores its result.
template <typename Result>
auto store_in(Result& kept) {
  return [&kept](std::error_code error, Result result) {
    CHECK_FALSE(error);
    kept = std::move(result);
  };
}

template <typename View>
constexpr bool kCounts = requires(View view) {
  view.increment("key");
};
static_assert(kCounts<TypedTable<int>> && !kCounts<TypedTable<double>> && !kCounts<TypedTable<bool>>);

// clang-format off
template <typename AnyTable>
constexpr bool kTakesNullWithoutOptions =
    requires(AnyTable table, IncrementHandler done) { table.increment(0, 1, std::move(done)); } ||
    requires(AnyTable table, std::error_code error) { table.increment(0, error); } ||
    requires(AnyTable table, std::error_code error) { table.expire(0, {}, error); } ||
    requires(AnyTable table, std::error_code error) { table.publish("channel", 0, error); } ||
    requires(AnyTable table, UpdateFunction change, std::error_code error) { table.update(0, std::move(change), error); };
// clang-format on
static_assert(!kTakesNullWithoutOptions<testing::FakeTable> && !kTakesNullWithoutOptions<TypedTable<int>>);

TEST_CASE("a handler needs no options before it") {
  testing::FakeTable table;
  std::int64_t sum = 0;
  table.increment("count", store_in(sum));
  table.increment("count", 4, store_in(sum));
  CHECK(sum == 5);
  bool exists = false;
  table.expire("count", 1min, store_in(exists));
  CHECK(exists);
  TransactionResult result;
  table.transact({Step::add("count", 1), Step::put("name", "x")}, store_in(result));
  table.transact({Step::add("count", 1)}, {.deadline = 1s}, store_in(result));
  table.transact(std::vector{Step::add("count", 1)}, store_in(result));
  CHECK(result.steps.at(0).value == "8");
  std::vector<std::optional<Entry>> entries;
  table.multi_get({"count", "absent"}, store_in(entries));
  CHECK(entries.size() == 2);
  table.multi_get(std::vector<std::string>{"name"}, store_in(entries));
  CHECK(entries == table.multi_get({"name"}, {.deadline = 1s}));
  TablePage page;
  table.list(0, store_in(page));
  CHECK(page.entries.size() == 2);
  std::uint64_t subscribers = 1;
  table.publish("channel", "text", store_in(subscribers));
  CHECK(subscribers == 0);
}

TEST_CASE("an error code needs no options before it") {
  testing::FakeTable table;
  const auto error_of = [&table](auto call) {
    std::error_code error;
    table.fail_next(Errc::not_applied);
    call(error);
    return error;
  };
  const auto unchanged = [](const auto& /*old*/) { return std::nullopt; };
  const TypedTable<int> counts{table};
  CHECK(error_of([&](auto& error) { table.expire("key", 1min, error); }) == Errc::not_applied);
  CHECK(error_of([&](auto& error) { table.multi_get({"a", "b"}, error); }) == Errc::not_applied);
  CHECK(error_of([&](auto& error) { table.multi_get(std::vector<std::string_view>{"a"}, error); }) ==
        Errc::not_applied);
  CHECK(error_of([&](auto& error) { table.list(0, error); }) == Errc::not_applied);
  CHECK(error_of([&](auto& error) { table.write({.key = "key", .value = ""}, error); }) == Errc::not_applied);
  CHECK(error_of([&](auto& error) { table.update("key", unchanged, error); }) == Errc::not_applied);
  CHECK(error_of([&](auto& error) { counts.update("key", unchanged, error); }) == Errc::not_applied);
  CHECK(error_of([&](auto& error) { counts.increment("key", error); }) == Errc::not_applied);
  CHECK(error_of([&](auto& error) { counts.increment("key", 2, error); }) == Errc::not_applied);
  std::error_code error;
  table.publish(std::string(2000, 'c'), "text", error);
  CHECK(error == Errc::too_large);
}

TEST_CASE("a typed counter has the forms of the table's, under its prefix") {
  testing::FakeTable table;
  const TypedTable<std::int8_t> counts{table, "count:"};
  CHECK(counts.increment("a", 2, {.ttl = 1min}) == 2);
  CHECK(counts.increment("a") == 3);
  std::int64_t sum = 0;
  counts.increment("a", store_in(sum));
  counts.increment("a", 10, store_in(sum));
  counts.increment("a", 10, {.deadline = 1s}, store_in(sum));
  CHECK(sum == 24);
  CHECK(counts.get("a") == 24);
  CHECK(table.get("count:a").value_or(Entry{}).ttl == 1min);
  CHECK(counts.increment("a", 200) == 224);
  std::error_code error;
  CHECK_FALSE(counts.get("a", error));
  CHECK(error == Errc::corrupt);
}

TEST_CASE("an update with a handler begins again after a rival, and leaves a value of another type") {
  testing::FakeTable table;
  const TypedTable<int> numbers{table};
  const auto doubled = [&](std::optional<int> old) {
    if (!old) numbers.put("key", 21, [](std::error_code, WriteResult) {});
    return 2 * old.value_or(0);
  };
  std::optional<int> updated;
  numbers.update("key", doubled, store_in(updated));
  CHECK(updated == 42);

  std::optional<Entry> entry;
  const auto text = [](const std::optional<Entry>& /*old*/) { return "text"; };
  table.update("key", text, {.ttl = 1min}, store_in(entry));
  CHECK(version_of(entry) == version_of(table.get("key")));
  std::error_code failure;
  numbers.update("key", doubled, [&](std::error_code error, std::optional<int> /*value*/) { failure = error; });
  CHECK(failure == Errc::corrupt);
  CHECK(table.get("key") == Entry{Value("text"), version_of(entry), 1min});
}

TEST_CASE("a status can be compared like its code") {
  const Status stopped{Errc::stopped, "a message"};
  CHECK((stopped == Errc::stopped && Errc::stopped == stopped && stopped != Errc::conflict));
  CHECK((stopped == stopped.code && Status{} == std::error_code()));
  CHECK((Status{std::make_error_code(std::errc::timed_out), {}} == std::errc::timed_out));
}

}  // namespace
}  // namespace dht::call_forms
