#include "leader/refusal.h"

#include <algorithm>
#include <cstddef>

#include <fmt/format.h>

namespace dht::cluster {

std::string advice_on(std::string_view action, std::vector<std::string> names) {
  constexpr std::size_t kMostNamedMembers = 10;
  if (names.empty()) return {};
  std::ranges::sort(names);
  const std::size_t named = std::min(names.size(), kMostNamedMembers);
  std::string advice = fmt::format(" {}: {}", action, names.front());
  for (std::size_t index = 1; index < named; ++index)
    advice += ", " + names[index];
  if (named < names.size()) advice += fmt::format(" and {} more", names.size() - named);
  return advice + ".";
}

}  // namespace dht::cluster
