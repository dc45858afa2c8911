#include "wire/changes.h"

#include <algorithm>
#include <optional>
#include <random>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

namespace dht::wire {
namespace {

const std::vector<Change> kSample{{.key = "k", .value = "value", .version = 13, .copy_of = ClusterId{14}},
                                  {.kind = StorageChange::Kind::erase, .key = "gone"},
                                  {.key = std::string(300, 'x'), .value = "", .version = 15}};

std::vector<Change> owned(const Changes& changes) {
  std::vector<Change> copies;
  for (const StorageChange& change : changes)
    copies.push_back({change.kind, std::string(change.key), std::string(change.value), change.version, change.copy_of});
  return copies;
}

TEST_CASE("changes are decoded as they were encoded") {
  const Changes changes(kSample);
  CHECK(changes.size() == 3);
  CHECK(owned(changes) == kSample);
  CHECK(changes.front().key == "k");
  CHECK(changes == Changes(kSample));
  CHECK_FALSE(changes == Changes());
}

TEST_CASE("events travel with puts and erases, with or without an expiry") {
  for (unsigned seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::vector<StorageChange> sent;
    for (const Change& sample : kSample) {
      StorageChange& change = sent.emplace_back(view_of(sample));
      change.events = std::string_view("\1\2\3").substr(0, random() % 4);
      if (change.kind == StorageChange::Kind::put) change.expires_at_ms = random() % 2;
    }
    const std::string bytes(Changes(sent).encoded());
    FixedReader in(bytes);
    const Changes read = Changes::read(in);
    const auto fields = [](const StorageChange& change) {
      return std::tuple(change.kind, change.key, change.value, change.expires_at_ms, change.events);
    };
    REQUIRE((in.ok() && in.left() == 0));
    REQUIRE(std::ranges::equal(std::vector(read.begin(), read.end()), sent, {}, fields, fields));
    FixedReader truncated(std::string_view(bytes).substr(0, random() % bytes.size()));
    REQUIRE(Changes::read(truncated).empty());
  }
}

TEST_CASE("an empty list of changes is encoded as its number alone") {
  CHECK(Changes().empty());
  CHECK(Changes(std::vector<Change>{}).empty());
  CHECK(Changes().encoded() == std::string(4, '\0'));
  CHECK(Changes().begin() == Changes().end());
}

TEST_CASE("copies share the encoded bytes") {
  std::optional<Changes> first(kSample);
  const char* const bytes = first->encoded().data();
  Changes second = *first;
  first.reset();
  CHECK(second.encoded().data() == bytes);
  Changes third = std::move(second);
  CHECK(third.encoded().data() == bytes);
  CHECK(second.empty());
  third = Changes();
  CHECK(third.empty());
}

TEST_CASE("read() copies the changes out of the input, and leaves the bytes after them") {
  const Changes changes(kSample);
  std::string bytes(changes.encoded());
  bytes += "more";
  FixedReader in(bytes);
  const Changes read = Changes::read(in);
  CHECK(in.ok());
  CHECK(in.rest() == "more");
  CHECK(read == changes);
  CHECK(read.encoded().data() != bytes.data());
}

TEST_CASE("truncated bytes, a wrong count and an unknown kind are refused") {
  const std::string bytes(Changes(kSample).encoded());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    FixedReader in(std::string_view(bytes).substr(0, size));
    CHECK(Changes::read(in).empty());
    CHECK_FALSE(in.ok());
  }
  for (const std::size_t place : {std::size_t{3}, std::size_t{4}}) {  // in the count; in the first kind
    std::string wrong = bytes;
    wrong[place] = '\x7f';
    FixedReader in(wrong);
    CHECK(Changes::read(in).empty());
    CHECK_FALSE(in.ok());
  }
}

}  // namespace
}  // namespace dht::wire
