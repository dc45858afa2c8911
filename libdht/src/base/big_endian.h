// Numbers whose bytes sort like the numbers.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dht::base {

inline void append_big_endian(std::string& out, std::uint64_t number, unsigned bytes = sizeof(std::uint64_t)) {
  while (bytes-- > 0)
    out += static_cast<char>(number >> (8 * bytes));
}

/// Removes up to eight bytes.
inline std::uint64_t take_big_endian(std::string_view& bytes) noexcept {
  std::uint64_t number = 0;
  for (unsigned i = 0; i < sizeof number && !bytes.empty(); ++i, bytes.remove_prefix(1))
    number = number << 8U | static_cast<std::uint8_t>(bytes.front());
  return number;
}

}  // namespace dht::base
