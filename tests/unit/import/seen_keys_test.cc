// SeenKeys gives the same answers as a map of the whole keys.
#include "import/seen_keys.h"

#include <map>
#include <random>
#include <string>

#include <doctest/doctest.h>

namespace dht_tool {
namespace {

TEST_CASE("a repeated key has the line of its first use while the table grows") {
  std::mt19937 random(1);
  SeenKeys keys;
  std::map<std::string, std::uint64_t> first_lines;
  for (std::uint64_t line = 1; line <= 10'000; ++line) {
    const std::string key = std::to_string(random() % 5000);
    const auto [first, is_new] = first_lines.emplace(key, line);
    const std::optional<std::uint64_t> expected = is_new ? std::nullopt : std::optional(first->second);
    REQUIRE((keys.add(key, line) == expected));
  }
}

}  // namespace
}  // namespace dht_tool
