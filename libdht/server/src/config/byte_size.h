// parse_byte_size: reads a number of bytes such as 1048576, 1024K or 1M.
//
// Thread rule: a pure function.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace dhtd {

/// Returns the number of bytes. K, M or G after the number (or k, m, g) multiplies it by 1024, 1024^2 or 1024^3.
/// Returns nullopt if the text has another form or the number is too large.
std::optional<std::uint64_t> parse_byte_size(std::string_view text) noexcept;

}  // namespace dhtd
