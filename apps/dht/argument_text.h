// Small conversions of the text of a command line.
//
// Thread rule: pure functions.
#pragma once

#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace dht_tool {

inline constexpr std::string_view kWhiteSpace = " \t\n\v\f\r";

/// Ignores a separator at the end. An empty text has one empty item.
inline std::vector<std::string> split_at(char separator, const std::string& text) {
  std::vector<std::string> items;
  std::istringstream rest(text);
  for (std::string item; std::getline(rest, item, separator) || items.empty();)
    items.push_back(item);
  return items;
}

}  // namespace dht_tool
