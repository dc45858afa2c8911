// The text of floating-point counters. Redis computes with `long double`, so only this type gives the same digits.
//
// Thread rule: pure functions.
#pragma once

#include <array>
#include <cerrno>
#include <clocale>
#include <cmath>
#include <concepts>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#if defined(__APPLE__)
#include <xlocale.h>
#endif

#include "base/letter_case.h"

namespace dht::base {

/// Enough for the largest `long double` without an exponent.
inline constexpr std::size_t kLongestFloat = std::size_t{5} * 1024;

/// The program's own locale may have a decimal comma.
inline locale_t plain_locale() noexcept {
  static const ::locale_t kPlainLocale = ::newlocale(LC_ALL_MASK, "C", nullptr);
  return kPlainLocale;
}

/// Accepts infinity, but not NaN.
template <std::floating_point Float = long double>
std::optional<Float> parse_float(std::string_view bytes) {
  if (bytes.empty() || bytes.size() >= kLongestFloat || is_space(bytes[0])) return std::nullopt;
  const std::string text(bytes);
  char* end = nullptr;
  errno = 0;
  Float number = 0;
  if constexpr (std::same_as<Float, double>) {
    number = ::strtod_l(text.c_str(), &end, plain_locale());
  } else {
    number = ::strtold_l(text.c_str(), &end, plain_locale());
  }
  const bool is_out_of_range = errno == ERANGE && (std::isinf(number) || number == 0);
  if (end != text.c_str() + text.size() || is_out_of_range || std::isnan(number)) return std::nullopt;
  return number;
}

/// Writes up to 17 digits after the point, and no exponent. `number` must be finite.
inline std::string float_text(long double number) {
  std::array<char, kLongestFloat> digits{};
  // The std::to_chars of libc++ would round the number to a `double`.
  const locale_t program_locale = ::uselocale(plain_locale());
  std::snprintf(digits.data(), digits.size(), "%.17Lf", number);
  ::uselocale(program_locale);
  std::string text(digits.data());
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace dht::base
