// Small conversions of the text of a command line.
//
// Thread rule: pure functions.
#pragma once

#include <cctype>
#include <sstream>
#include <string>
#include <vector>

namespace dht_tool {

inline std::string in_lower_case(std::string text) {
  for (char& letter : text)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return text;
}

inline std::string without_leading_blanks(std::string text) {
  return text.erase(0, text.find_first_not_of(" \t\n\v\f\r"));
}

/// Ignores a separator at the end. An empty text has one empty item.
inline std::vector<std::string> split_at(char separator, const std::string& text) {
  std::vector<std::string> items;
  std::istringstream rest(text);
  for (std::string item; std::getline(rest, item, separator) || items.empty();)
    items.push_back(item);
  return items;
}

}  // namespace dht_tool
