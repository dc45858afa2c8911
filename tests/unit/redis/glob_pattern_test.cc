// GlobPattern, held against the C library's fnmatch.
#include "base/glob_pattern.h"

#include <algorithm>
#include <array>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <fnmatch.h>

#include "pubsub/pattern_index.h"
#include "support/redis_wire.h"

namespace dhtd::redis {
namespace {

TEST_CASE("PatternIndex: every pattern that matches is a candidate") {
  const std::array elements{"a", "b", "ab", "*", "?", "[ab]", "\\*", "aaaaaaaaaaaaaaaaab"};
  std::mt19937 random(2);
  const auto draw = [&] {
    std::string text;
    for (auto count = random() % 5; count > 0; --count)
      text += elements.at(random() % elements.size());
    return text;
  };
  std::vector<dht::base::GlobPattern> patterns;
  dht::pubsub::PatternIndex<std::size_t> index;
  for (std::size_t number = 0; number < 200; ++number)
    index.add(patterns.emplace_back(draw()), number);
  for (int i = 0; i < 300; ++i) {
    const std::string channel = draw();
    const std::vector<std::size_t> candidates = index.candidates_for(channel);
    for (std::size_t number = 0; number < patterns.size(); ++number) {
      if (patterns[number].matches(channel)) REQUIRE(std::ranges::count(candidates, number) == 1);
    }
  }
}

TEST_CASE("PatternIndex: patterns with a common prefix are told apart") {
  dht::pubsub::PatternIndex<int> index;
  for (int number = 1000; number < 2000; ++number)
    index.add(dht::base::GlobPattern("room:*:" + std::to_string(number)), number);
  const std::vector<int> candidates = index.candidates_for("room:7:1500");
  CHECK(std::ranges::count(candidates, 1500) == 1);
  CHECK(candidates.size() <= 2);
}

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

TEST_CASE("each match goes on with the prefix after each of its beginnings") {
  const std::array elements{"a", "b", "*", "?", "[a]", "[ab]", "[^a]"};
  std::mt19937 random(1);
  for (int i = 0; i < 5000; ++i) {
    std::string glob;
    std::string text;
    for (auto left = random() % 5; left > 0; --left) {
      glob += elements[random() % elements.size()];
      text += "ab"[random() % 2];
    }
    const GlobPattern pattern(glob);
    if (!pattern.matches(text)) continue;
    CAPTURE(glob);
    CAPTURE(text);
    for (std::size_t size = 0; size <= text.size(); ++size)
      REQUIRE(text.substr(size).starts_with(pattern.prefix_after(text.substr(0, size)).value()));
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
