// Patches give the new value exactly, or are refused.
#include "model/patch.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "../../seeds.h"

namespace dht::base::patch_test {
namespace {

/// A small alphabet makes many false anchors.
std::string random_text(std::mt19937_64& random, std::size_t size, unsigned alphabet) {
  std::string text(size, '\0');
  for (char& byte : text)
    byte = static_cast<char>(random() % alphabet);
  return text;
}

std::string edited(std::mt19937_64& random, std::string value, unsigned alphabet) {
  for (auto edits = random() % 5; edits > 0; --edits) {
    const std::size_t at = random() % (value.size() + 1);
    const std::size_t erased = random() % (std::size_t{1} << random() % 12);
    value.replace(at, erased, random_text(random, random() % (std::size_t{1} << random() % 9), alphabet));
  }
  return value;
}

std::optional<std::string> patched(std::string_view base, const std::vector<std::string>& patches) {
  const std::vector<std::string_view> views(patches.begin(), patches.end());
  std::string out = "front";
  return append_patched(base, views, out) ? std::optional(out.substr(5)) : std::nullopt;
}

TEST_CASE("the diff of any two values gives the second one, also in a chain") {
  for (std::uint64_t seed = 0; seed < testing::seeds(600); ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const unsigned alphabet = 1U << random() % 9;
    const std::string first = random_text(random, random() % (std::size_t{1} << random() % 14), alphabet);
    std::string value = first;
    std::vector<std::string> chain;
    for (int link = 0; link < 6; ++link) {
      const std::string next =
          random() % 8 == 0 ? random_text(random, random() % 300, alphabet) : edited(random, value, alphabet);
      const std::size_t most_bytes = random() % 200;
      if (const auto limited = diff(value, next, most_bytes)) {
        REQUIRE(limited->size() <= most_bytes);
        REQUIRE(patched(value, {*limited}) == next);
      }
      chain.push_back(diff(value, next, 1U << 20U).value_or(""));
      REQUIRE(patched(first, chain) == next);
      value = next;
    }
  }
}

TEST_CASE("a damaged patch, or one on a damaged base, never gives a wrong value") {
  int refused = 0;
  for (std::uint64_t seed = 0; seed < testing::seeds(2000); ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    std::string base = random_text(random, 1 + random() % 2000, 256);
    const std::string next = edited(random, base, 256);
    std::string patch = diff(base, next, 1U << 20U).value_or("");
    std::string& damaged = random() % 2 == 0 ? patch : base;
    const std::size_t at = random() % damaged.size();
    if (random() % 3 == 0) {
      damaged.resize(at);
    } else {
      damaged[at] = static_cast<char>(static_cast<unsigned char>(damaged[at]) ^ (1U << random() % 8));
    }
    const std::optional<std::string> result = patched(base, {patch});
    REQUIRE(result.value_or(next) == next);
    refused += result ? 0 : 1;
  }
  CHECK(refused > static_cast<int>(testing::seeds(2000) / 2));
}

TEST_CASE("a small change has a small patch, and an unrelated value has none") {
  std::mt19937_64 random(1);
  const std::string base = random_text(random, 500'000, 256);
  std::string next = base;
  SUBCASE("nothing") {}
  SUBCASE("an append") { next += "x"; }
  SUBCASE("an overwrite") { next.replace(250'000, 8, "12345678"); }
  SUBCASE("a move") { next.insert(400'000, next, 1000, 20).erase(1000, 20); }
  SUBCASE("a long erase, and another checksum at the end") { next.erase(100, 300'000).back() ^= 1; }
  SUBCASE("a cut") { next.resize(100'000); }
  const std::string patch = small_diff(base, next).value_or("");
  CHECK(patch.size() < 64);
  CHECK(patched(base, {patch}) == next);
  CHECK_FALSE(small_diff(base, random_text(random, 500'000, 256)));
}

}  // namespace
}  // namespace dht::base::patch_test
