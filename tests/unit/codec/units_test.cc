#include <limits>
#include <random>
#include <string>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/units.h>

namespace dht {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a count is decimal also with leading zeros") {
  CHECK(parse_count("0500") == 500U);
  CHECK(parse_count(" +7 ") == 7U);
  CHECK(parse_count("0x10") == 16U);
  for (const char* text : {"", "-1", "1.0", "1k", "0x", "1 0", "18446744073709551616"})
    CHECK_MESSAGE(!parse_count(text), text);
}

TEST_CASE("all suffixes of a size are powers of 1024") {
  CHECK(parse_byte_size("18446744073709551615") == std::numeric_limits<std::uint64_t>::max());
  CHECK(parse_byte_size("17179869183G") == 17179869183ULL << 30);
  CHECK(parse_byte_size("100B") == 100U);
  CHECK(parse_byte_size("1.5G") == 3U << 29);
  for (const char* text : {"1G", "1g", "1GB", "1gb", "1Gi", "1GiB", " 1 GB ", "1024M", "01024mb", ".0009765625T"})
    CHECK_MESSAGE(parse_byte_size(text) == 1U << 30, text);
  for (const char* text : {"", "K", "-1", "-1K", "+-1K", "1KK", "G1", "ten", "1.5", "1.5B", "1,5G", "1G 1M", "infK",
                           "nanK", "0.0001K", "18446744073709551616", "17179869184G", "1e30K"})
    CHECK_MESSAGE(!parse_byte_size(text), text);
}

TEST_CASE("a duration without a unit keeps the unit of its option") {
  CHECK(parse_duration("0500", 1ms) == 500ms);
  CHECK(parse_duration("0.07", 1s) == 70ms);
  CHECK_FALSE(parse_duration("5", {}));
  CHECK_FALSE(parse_duration("0.5", {}));
  for (const char* text : {"90m", "1.5h", "1h30m", "1 H 30 min", "5400s", "5400000MS", "5400 seconds"})
    CHECK_MESSAGE(parse_duration(text, 1us) == 90min, text);
  for (const char* text : {"", "s", "-1s", "1h30", "1h-5m", "1 2", "1y", "nan", "1,5s", "1e300s"})
    CHECK_MESSAGE(!parse_duration(text, 1s), text);
}

TEST_CASE("random sizes and durations are read back, and a stray letter never gives another number") {
  std::mt19937_64 random(1);
  for (int i = 0; i < 2000; ++i) {
    const std::uint64_t number = random() % 1'000'000;
    const std::size_t unit = random() % 4;
    const std::string size =
        fmt::format("{:0{}}{}{}", number, random() % 9 + 1, "KmGt"[unit], random() % 2 ? "iB" : "");
    REQUIRE(parse_byte_size(size) == number << (10 * unit + 10));
    const std::string time = fmt::format("{}m{}.{:03}s", number / 60'000, number / 1000 % 60, number % 1000);
    REQUIRE(parse_duration(time, 1s) == std::chrono::milliseconds(number));
    REQUIRE_FALSE(parse_byte_size(std::string(size).insert(random() % size.size(), "q")));
    REQUIRE_FALSE(parse_duration(std::string(time).insert(random() % time.size(), "q"), 1s));
  }
}

}  // namespace
}  // namespace dht
