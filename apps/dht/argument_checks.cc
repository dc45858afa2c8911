#include "argument_checks.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <dht/types.h>
#include <dht/units.h>

#include "argument_text.h"
#include "base/split.h"

namespace dht_tool {

std::string check_not_empty(const std::string& text) { return text.empty() ? "it must not be empty" : ""; }

std::string check_ascii(const std::string& text) {
  return std::ranges::all_of(text, [](unsigned char c) { return c < 0x80; }) ? "" : "it takes only ASCII characters";
}

std::string check_address(const std::string& text) {
  return dht::parse_address(text) ? "" : fmt::format("'{}' is not of the form HOST:PORT", text);
}

std::string check_version(const std::string& text) {
  const bool is_number = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  return is_number ? "" : fmt::format("'{}' is not a version, as --json prints it", text);
}

std::string check_seconds(const std::string& text) {
  const double seconds = std::strtod(text.c_str(), nullptr);
  if (CLI::Number(text).empty() && seconds >= 0 && seconds < 1e11) return "";
  return fmt::format("'{}' is not a number of seconds", text);
}

std::string check_lock_ttl(const std::string& text) {
  const double seconds = std::strtod(text.c_str(), nullptr);
  return seconds >= 1 && seconds <= 86'400 ? check_seconds(text) : "give a time from 1s to 24h";
}

std::string check_lock_hold(const std::string& text) {
  constexpr double kTenYearsS = 10 * 365.25 * 86'400;
  return std::strtod(text.c_str(), nullptr) <= kTenYearsS ? check_seconds(text) : "give a time of at most ten years";
}

std::string check_time(const std::string& text) {
  return text == "0" || dht::parse_duration(text, {}) ? ""
                                                      : fmt::format("'{}' is no time with a unit, such as 50ms", text);
}

/// CLI11 reads a negative text into an unsigned number modulo 2^64, so a huge one would pass the check of the range.
std::string check_not_negative(const std::string& text) {
  return dht::base::trim(text, kWhiteSpace).starts_with('-') ? fmt::format("'{}' must not be negative", text) : "";
}

std::string normalize(std::string_view value_name, std::string text) {
  const auto count = value_name == "N" ? dht::parse_count(text) : std::nullopt;
  const auto time = value_name == "SECONDS" ? dht::parse_duration(text, {}) : std::nullopt;
  if (time) return fmt::format("{}.{:06}", time->count() / 1'000'000, time->count() % 1'000'000);
  return count ? std::to_string(*count) : text;
}

}  // namespace dht_tool
