#include "base/prefix_search.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::base::prefix_search_test {
namespace {

TEST_CASE("the search for prefixes finds what a look at each entry finds, the longest first") {
  std::minstd_rand random(1);
  const auto word = [&random] {
    std::string text(random() % 6, ' ');
    std::ranges::generate(text, [&random] { return "ab\xFF"[random() % 3]; });
    return text;
  };
  for (int round = 0; round < 2000; ++round) {
    std::map<std::string, int, std::less<>> map;
    for (std::size_t count = random() % 40; count > 0; --count)
      map[word()];
    const std::string key = word();
    std::vector<std::string> expected;
    for (const auto& [prefix, unused] : map) {
      if (key.starts_with(prefix)) expected.insert(expected.begin(), prefix);
    }
    std::vector<std::string> found;
    for_each_prefix_of(map, key, [&found](const auto& entry) { found.push_back(entry.first); });
    REQUIRE(found == expected);
  }
}

}  // namespace
}  // namespace dht::base::prefix_search_test
