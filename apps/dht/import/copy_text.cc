#include "import/copy_text.h"

#include <cstddef>

namespace dht_tool {

std::optional<std::string> decode_copy_field(std::string_view field) {
  constexpr std::string_view kLetters = "\\bfnrtv0";
  constexpr std::string_view kMeanings("\\\b\f\n\r\t\v\0", kLetters.size());
  std::string text;
  if (field == kCopyNull) return text;
  for (std::size_t at = field.find('\\'); at != std::string_view::npos; at = field.find('\\')) {
    const std::size_t escape = at + 1 < field.size() ? kLetters.find(field[at + 1]) : std::string_view::npos;
    if (escape == std::string_view::npos) return std::nullopt;
    text.append(field.substr(0, at));
    text.push_back(kMeanings[escape]);
    field.remove_prefix(at + 2);
  }
  text.append(field);
  return text;
}

}  // namespace dht_tool
