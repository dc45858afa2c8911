// saved_variants: a text as editors on different systems save it.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dht::testing {

inline std::string to_utf16(std::u16string_view text, bool is_little_endian) {
  std::string bytes;
  for (const char16_t unit : text) {
    const auto [low, high] = std::pair(static_cast<char>(unit & 0xff), static_cast<char>(unit >> 8));
    bytes.append(is_little_endian ? std::string{low, high} : std::string{high, low});
  }
  return bytes;
}

/// `text` must be ASCII, and end with "\n".
inline std::vector<std::string> saved_variants(const std::string& text) {
  std::string crlf;
  std::string spaced = "\n";
  for (const char c : text) {
    crlf.append(c == '\n' ? "\r\n" : std::string(1, c));
    spaced.append(c == '\n' ? 2 : 1, c);
  }
  std::vector<std::string> variants;
  for (const std::string& lines : {text, crlf, spaced, text.substr(0, text.size() - 1)}) {
    const std::u16string wide(lines.begin(), lines.end());
    variants.insert(variants.end(), {lines, "\xef\xbb\xbf" + lines, to_utf16(u"\ufeff" + wide, true),
                                     to_utf16(u"\ufeff" + wide, false)});
  }
  return variants;
}

}  // namespace dht::testing
