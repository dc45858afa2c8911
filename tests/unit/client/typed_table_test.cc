#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>
#include <dht/typed_table.h>

namespace dht::typed {
namespace {

// A literal 0 converts to a null pointer, and from there to a std::string_view.
// clang-format off
template <typename AnyTable>
constexpr bool kTakesNull =
    requires(AnyTable table) { table.put("key", 0); } ||
    requires(AnyTable table) { table.put("key", nullptr, {.ttl = Ttl::keep()}); } ||
    requires(AnyTable table, std::error_code error) { table.put("key", 0, error); } ||
    requires(AnyTable table, WriteHandler done) { table.put("key", 0, {}, std::move(done)); };
template <typename AnyTable>
constexpr bool kTakesNullKey =
    requires(AnyTable table) { table.get(0); } ||
    requires(AnyTable table) { table.erase(0, {}); } ||
    requires(AnyTable table) { table.put(0, "value"); } ||
    requires(AnyTable table) { table.increment(0); };
// clang-format on
static_assert(!kTakesNull<testing::FakeTable> && !kTakesNullKey<testing::FakeTable>);
static_assert(!kTakesNull<TypedTable<std::string>>);

TEST_CASE("empty braces are an empty value") {
  testing::FakeTable table;
  std::error_code error;
  table.put("a", {});
  table.put("b", {}, {}, error);
  CHECK(table.compare_and_set("c", 0, {}) != 0);
  CHECK(table.get("a").value_or(Entry{Value("absent")}).value.empty());
  CHECK(table.size() == 3);
}

TEST_CASE("numbers are text that increment and update can change") {
  testing::FakeTable table;
  const TypedTable<int> retries{table, "retries:"};
  CHECK_FALSE(retries.get("job"));
  retries.put("job", 0);
  CHECK(table.increment(retries.full_key("job"), 20) == 20);
  CHECK(retries.update("job", [](std::optional<int> old) { return old.value_or(0) * 2; }) == 40);
  std::optional<int> seen;
  retries.get("job", [&](std::error_code, std::optional<int> value) { seen = value; });
  CHECK(seen == 40);
  table.put("other", "x");
  std::map<std::string, int> all;
  retries.for_each([&](std::string_view key, int value) { all[std::string(key)] = value; });
  CHECK((all == std::map<std::string, int>{{"job", 40}}));
  std::error_code error;
  CHECK(retries.put("job", 7, error).existed);
  CHECK(retries.get("job", error) == 7);
  retries.put("job", 8,
              [&](std::error_code, WriteResult) { retries.erase("job", [](std::error_code, WriteResult) {}); });
  CHECK_FALSE(retries.erase("job", error).existed);
}

TEST_CASE("a value of another type is an error, and stays as it is") {
  testing::FakeTable table;
  const TypedTable<std::int8_t> small{table};
  for (const char* const bytes : {"", "12 ", " 12", "1.5", "128", "+1", "0x1"}) {
    table.put("key", bytes);
    std::error_code error;
    CHECK_FALSE(small.update(
        "key", [](std::optional<std::int8_t>) { return std::int8_t{1}; }, {}, error));
    CHECK(error == Errc::corrupt);
    CHECK_THROWS_WITH(small.get("key"), doctest::Contains("get of key \"key\""));
    CHECK(table.get("key").value_or(Entry{}).value == bytes);
  }
}

TEST_CASE("codecs give every value back") {
  std::mt19937_64 random(1);
  for (int i = 0; i < 1000; ++i) {
    const std::uint64_t bits = random() >> (i % 64);
    const double number = static_cast<double>(bits) / static_cast<double>(random() | 1U);
    CHECK(Codec<std::uint64_t>::decode(Codec<std::uint64_t>::encode(bits)) == bits);
    CHECK(Codec<double>::decode(Codec<double>::encode(-number)) == -number);
  }
  constexpr long double kLowest = std::numeric_limits<long double>::lowest();
  CHECK(Codec<long double>::encode(kLowest).size() < 64);
  CHECK(Codec<bool>::decode(Codec<bool>::encode(false)) == false);
  CHECK_FALSE(Codec<bool>::decode("yes"));
}

}  // namespace
}  // namespace dht::typed
