#include "import/key_field.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/letter_case.h"
#include "output.h"

namespace dht_tool {

std::optional<std::size_t> find_key_field(FieldNames names, std::string_view key_field) {
  const auto is_similar = [key_field](std::string_view name) {
    return dht::base::equal_ignoring_case(name, key_field);
  };
  auto found = std::ranges::find(names, key_field);
  if (found == names.end() && std::ranges::count_if(names, is_similar) == 1)
    found = std::ranges::find_if(names, is_similar);
  if (found == names.end()) return std::nullopt;
  return static_cast<std::size_t>(found - names.begin());
}

std::optional<std::size_t> find_usual_key_field(FieldNames names) {
  for (const std::string_view usual : {"id", "_id", "key", "uuid"}) {
    if (const auto position = find_key_field(names, usual)) return position;
  }
  return std::nullopt;
}

std::optional<std::string_view> find_repeated_name(FieldNames names) {
  std::vector<std::string_view> sorted(names.begin(), names.end());
  std::erase(sorted, "");
  std::ranges::sort(sorted);
  const auto repeated = std::ranges::adjacent_find(sorted);
  if (repeated == sorted.end()) return std::nullopt;
  return *repeated;
}

std::string list_field_names(FieldNames names) {
  constexpr std::size_t kLongestName = 60;
  std::vector<std::string> quoted;
  for (const std::string_view name : names) {
    if (!name.empty()) quoted.push_back(fmt::format("'{}'", shortened(printable(name), kLongestName)));
  }
  return listed(std::move(quoted));
}

}  // namespace dht_tool
