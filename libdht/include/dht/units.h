// Numbers, sizes and durations as people type them. Blanks around the parts and letter case do not matter. Each
// parser returns nullopt if the text has another form, is negative, or is too large.
//
// Thread rule: pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dht {

/// Parses a whole number. It is decimal, also with leading zeros, or hexadecimal after "0x".
std::optional<std::uint64_t> parse_count(std::string_view text) noexcept;

/// Parses a number of bytes such as "4096", "512mb", "1Gi" or "1.5 GiB". K, M, G and T are always powers of 1024.
std::optional<std::uint64_t> parse_byte_size(std::string_view text) noexcept;
/// Returns a size for people, such as "512 B" or "1.5 GiB".
std::string format_byte_size(std::uint64_t bytes);

/// Parses a duration such as "500ms", "1.5 s" or "1h30m". The units are us, ms, s, m, h and d, or their usual longer
/// names. A number without a unit counts in `bare_unit`, and is refused if that is zero.
std::optional<std::chrono::microseconds> parse_duration(std::string_view text,
                                                        std::chrono::microseconds bare_unit) noexcept;

}  // namespace dht
