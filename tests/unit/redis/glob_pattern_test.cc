// GlobPattern, held against the C library's fnmatch.
#include "base/glob_pattern.h"

#include <array>
#include <random>

#include <doctest/doctest.h>
#include <fnmatch.h>

#include "support/redis_wire.h"

namespace dhtd::redis {
namespace {

TEST_CASE("random patterns match the same texts as with fnmatch") {
  const std::array elements{"a", "b", "*", "*", "?", "[ab]", "[^a]", "[b-c]", "\\*"};
  std::mt19937 random(1);
  for (int i = 0; i < 5000; ++i) {
    std::string pattern;
    std::string text;
    for (auto left = random() % 6; left > 0; --left)
      pattern += elements[random() % elements.size()];
    for (auto left = random() % 6; left > 0; --left)
      text += "abc*"[random() % 4];
    CAPTURE(pattern);
    CAPTURE(text);
    REQUIRE(GlobPattern(pattern).matches(text) == (fnmatch(pattern.c_str(), text.c_str(), 0) == 0));
  }
}

TEST_CASE("a pattern that backtracking would never finish is decided, and a longer one is refused") {
  const std::string stars = testing::repeated("*a", GlobPattern::kMostElements - 1);
  CHECK_FALSE(GlobPattern(stars + "b").matches(std::string(65'536, 'a')));
  CHECK(GlobPattern(stars + "a").matches(std::string(65'536, 'a')));
  CHECK_THROWS_AS(to_pattern(stars + "ab"), CommandError);
}

}  // namespace
}  // namespace dhtd::redis
