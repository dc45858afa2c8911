// shell_word: a text as one word of a shell command that a message advises.
//
// Thread rule: a pure function.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/letter_case.h"

namespace dht::base {

/// Adds quotes only where a shell needs them.
inline std::string shell_word(const std::string& text) {
  const auto is_plain = [](char c) { return is_alphanumeric(c) || std::string_view("-_./:,@").contains(c); };
  if (std::ranges::all_of(text, is_plain)) return text;
  std::string quoted = "'";
  for (const char c : text)
    quoted += c == '\'' ? R"('\'')" : std::string(1, c);
  return quoted + '\'';
}

}  // namespace dht::base
