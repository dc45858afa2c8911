// utf8_length: checks one character of UTF-8.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace dht::codec {

inline std::uint32_t byte_at(std::string_view bytes, std::size_t index) noexcept {
  return static_cast<unsigned char>(bytes[index]);
}

/// Returns the length of the character at the beginning of `bytes`, which is not ASCII. Returns 0 if the bytes are not
/// UTF-8 (RFC 3629, 4).
inline std::size_t utf8_length(std::string_view bytes) noexcept {
  const std::uint32_t first = byte_at(bytes, 0);
  const std::size_t length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || bytes.size() < length) return 0;
  // The second byte has a smaller range after these first bytes: no long forms, no surrogates, nothing above U+10FFFF.
  const std::uint32_t least = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
  const std::uint32_t most = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
  if (byte_at(bytes, 1) < least || byte_at(bytes, 1) > most) return 0;
  for (std::size_t i = 2; i < length; ++i) {
    if (byte_at(bytes, i) < 0x80 || byte_at(bytes, i) > 0xbf) return 0;
  }
  return length;
}

}  // namespace dht::codec
