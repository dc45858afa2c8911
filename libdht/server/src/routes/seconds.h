// Times in seconds, as clients write and read them: `30` or `0.25`.
//
// Thread rule: pure functions.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace dhtd {

/// Returns `seconds` in milliseconds, rounded up. Returns nullopt if the time is not above zero, or is longer than
/// `longest`.
std::optional<std::chrono::milliseconds> to_milliseconds(double seconds, std::chrono::milliseconds longest) noexcept;

/// Reads a decimal number of seconds, or a duration with units such as `5m`. Returns nullopt for other text, and for
/// the times that `to_milliseconds` refuses.
std::optional<std::chrono::milliseconds> parse_seconds(std::string_view text,
                                                       std::chrono::milliseconds longest) noexcept;

/// Appends a time in seconds, with as many decimals as it needs.
void append_seconds(std::string& out, std::chrono::milliseconds time);
/// The header line `DHT-TTL`, or an empty text for an entry that does not expire.
std::string ttl_header(std::optional<std::chrono::milliseconds> ttl);

}  // namespace dhtd
