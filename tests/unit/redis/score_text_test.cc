// The text of a score, held against the C library's printf and strtod.
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "redis/protocol/reply_writer.h"

namespace dhtd::redis {
namespace {

std::string printed(double number, int digits) {
  std::array<char, 40> text{};
  const int size = std::snprintf(text.data(), text.size(), "%.*g", digits, number);
  return {text.data(), static_cast<std::size_t>(size)};
}

double parsed(const std::string& text) { return std::strtod(text.c_str(), nullptr); }

int significant_digits(std::string_view text) {
  const std::string_view mantissa = text.substr(0, text.find('e'));
  const std::string_view digits = mantissa.substr(mantissa.find_first_of("123456789"));
  return static_cast<int>(digits.size()) - (digits.contains('.') ? 1 : 0);
}

void check_text_of(double score) {
  const std::string text = double_text(score);
  CAPTURE(text);
  if (score == std::trunc(score)) {
    REQUIRE(text == printed(score, 17));
    return;
  }
  REQUIRE(parsed(text) == score);
  const int digits = significant_digits(text);
  if (digits > 1) REQUIRE(parsed(printed(score, digits - 1)) != score);
}

TEST_CASE("a score that is not whole has the layout of Valkey") {
  for (const std::string text :
       {"0.1", "-0.1", "0.30000000000000004", "0.000001", "1e-7", "-1.5e-6", "1.2345e-4", "0.0012345678",
        "1234.1234567", "1.23451234567e+4", "1700000000.123456", "1.7000000001234567e+9", "1.5e-105", "5e-324"})
    CHECK(double_text(parsed(text)) == text);
}

TEST_CASE("a whole or infinite score has the digits of Redis 7.0") {
  for (const std::string text : {"0", "-0", "-7", "1000000000000000", "1e+17", "9.2233720368547758e+18",
                                 "9.9999999999999992e+22", "inf", "-inf"})
    CHECK(double_text(parsed(text)) == text);
}

TEST_CASE("the text of a random score is exact, and has the fewest digits unless the score is whole") {
  std::mt19937_64 random(1);
  for (int round = 0; round < 10'000; ++round) {
    const auto any = std::bit_cast<double>(random());
    if (!std::isnan(any)) check_text_of(any);
    const auto bits = static_cast<std::int64_t>(random());
    const auto whole = static_cast<double>(bits >> (random() % 64));
    check_text_of(whole);
    check_text_of(whole / std::pow(10.0, static_cast<double>(random() % 20)));
  }
}

}  // namespace
}  // namespace dhtd::redis
