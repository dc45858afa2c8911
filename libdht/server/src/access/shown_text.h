// Turns the bytes of a client into text for the log and for reports.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <dht/text.h>

namespace dhtd::access {

/// Reports and log lines have only the beginning of a longer key.
inline constexpr std::size_t kShownKeyBytes = 256;

/// The first `most_bytes` of `text`, or up to three bytes less, so that no UTF-8 character is split.
inline std::string_view beginning_of(std::string_view text, std::size_t most_bytes = kShownKeyBytes) noexcept {
  if (text.size() <= most_bytes) return text;
  std::size_t size = most_bytes;
  while (size + 3 > most_bytes && size > 0 && (static_cast<unsigned char>(text[size]) & 0xC0U) == 0x80U)
    --size;
  return text.substr(0, size);
}

/// In quotes, and escaped, so that a client can forge neither a line nor the rest of this one.
inline std::string quoted_for_log(std::string_view bytes) {
  const std::string_view shown = beginning_of(bytes);
  return '"' + dht::escape_as_text(shown, "\\\"") + (shown.size() < bytes.size() ? "\"..." : "\"");
}

}  // namespace dhtd::access
