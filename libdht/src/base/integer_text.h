// parse_integer: reads the decimal integers that counters are made of.
//
// Thread rule: a pure function.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace dht::base {

/// Returns nullopt unless the whole text is a decimal number in the range of `Integer`. Allows leading zeros.
template <typename Integer>
std::optional<Integer> parse_decimal(std::string_view text) noexcept {
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

/// Parses a decimal integer as `std::to_string` writes it. Any other text is no number: "007" may mean something else.
inline std::optional<std::int64_t> parse_integer(std::string_view text) noexcept {
  const bool has_leading_zero = text.size() > 1 && text[text.front() == '-' ? 1 : 0] == '0';
  return has_leading_zero ? std::nullopt : parse_decimal<std::int64_t>(text);
}

}  // namespace dht::base
