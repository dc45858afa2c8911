#include "config/option_values.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>

#include <fmt/format.h>

#include <dht/types.h>
#include <dht/units.h>

#include "base/url_scheme.h"
#include "http/text.h"

namespace dhtd {
namespace {

/// A memory limit or a cache below this size was probably meant in another unit.
constexpr std::uint64_t kLeastLikelyMemoryBytes = std::uint64_t{64} * 1024;
/// A lease below this many milliseconds was probably meant in seconds.
constexpr std::uint64_t kLeastLikelyLeaseMs = 61;

/// A shell would replace or remove these.
constexpr std::string_view kSignsOfOtherSyntax[] = {"$", "\"", "'", "“"};

/// Writes a count in plain decimal digits, because CLI11 would read one with a leading zero as octal.
std::string normalize_count(std::string& text) {
  if (const std::optional<std::uint64_t> count = dht::parse_count(text)) text = std::to_string(*count);
  return {};
}

/// Writes a duration as a number of `unit`. Leaves any other text to the option's own check, which names the range.
std::string normalize_duration(std::string& text, std::chrono::microseconds unit) {
  if (const auto time = dht::parse_duration(text, unit))
    text = fmt::format("{}", static_cast<double>(time->count()) / static_cast<double>(unit.count()));
  return {};
}

}  // namespace

void OptionValues::warn_of_other_syntax(std::string_view option, std::string_view text) {
  const auto is_at_start = [text](std::string_view sign) { return text.starts_with(sign); };
  if (std::ranges::none_of(kSignsOfOtherSyntax, is_at_start)) return;
  warn(fmt::format("{} is {}, exactly as it is written: no variable is replaced, and no quote removed", option, text));
}

std::string OptionValues::normalize(std::string_view option, std::string_view value_name, std::string& text) {
  if (value_name == "DIR" || value_name == "NAME") warn_of_other_syntax(option, text);
  if (is_path(value_name)) return normalize_path(text);
  // CLI11 reads a negative text into an unsigned number modulo 2^64, so a huge one would pass the check of the range.
  const bool is_unsigned = value_name == "N" || value_name == "PORT" || value_name == "MS" || value_name == "MICROS";
  if (is_unsigned && http::trim(text).starts_with('-')) return fmt::format("'{}' must not be negative", text);
  if (value_name == "N" || value_name == "PORT") return normalize_count(text);
  if (value_name == "BYTES") return normalize_size(option, text);
  if (value_name == "MS") return normalize_lease(text);
  if (value_name == "SECONDS") return normalize_duration(text, std::chrono::seconds(1));
  if (value_name == "MICROS") return normalize_duration(text, std::chrono::microseconds(1));
  if (value_name == "HOST:PORT") {
    const auto address = text.contains('/') ? dht::parse_address(text) : std::nullopt;
    if (address && dht::base::has_https_scheme(text)) https_options_.emplace_back(option);
    if (address) text = to_string(*address);
  } else if (value_name != "NAME" && value_name != "HOST" && value_name != "LIST") {
    text = http::to_lower(http::trim(text));
    if (value_name == "LEVEL" && text == "warn") text = "warning";
  }
  return {};
}

std::string OptionValues::normalize_size(std::string_view option, std::string& text) {
  const std::optional<std::uint64_t> bytes = dht::parse_byte_size(text);
  if (!bytes) return fmt::format("'{}' is not a number of bytes, such as 1000000, 512M or 1.5GB", text);
  const bool is_memory = option == "--max-memory" || option == "--cache";
  if (is_memory && dht::parse_count(text) && *bytes != 0 && *bytes < kLeastLikelyMemoryBytes)
    warn(fmt::format("{0} {1} means {1} bytes. For megabytes write {1}M, and for gigabytes {1}G", option, *bytes));
  text = std::to_string(*bytes);
  return {};
}

std::string OptionValues::normalize_lease(std::string& text) {
  const std::optional<std::uint64_t> bare = dht::parse_count(text);
  if (bare && *bare < kLeastLikelyLeaseMs) {
    warn(fmt::format("--lease {0} means {0} milliseconds. For seconds write {0}s", *bare));
  }
  return normalize_duration(text, std::chrono::milliseconds(1));
}

std::string OptionValues::normalize_path(std::string& text) const {
  if (text != "~" && !text.starts_with("~/")) return {};
  if (std::error_code unreadable; std::filesystem::exists(text, unreadable)) {
    return fmt::format("'{0}' may be below the home directory, or ./{0}, which exists. Write the full path", text);
  }
  if (home_.value_or("").empty())
    return fmt::format("'{}' begins with ~, but HOME is not set. Write the full path", text);
  text.replace(0, 1, *home_);
  return {};
}

}  // namespace dhtd
