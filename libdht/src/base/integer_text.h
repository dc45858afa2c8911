// parse_integer: reads the decimal integers that counters are made of.
//
// Thread rule: a pure function.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace dht::base {

/// Parses a decimal integer as `std::to_string` writes it. Any other text is no number: "007" may mean something else.
inline std::optional<std::int64_t> parse_integer(std::string_view text) noexcept {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  const bool has_leading_zero = text.size() > 1 && text[text.front() == '-' ? 1 : 0] == '0';
  return has_leading_zero ? std::nullopt : std::optional(number);
}

}  // namespace dht::base
