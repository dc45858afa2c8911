// The messages and tokens of watches, with seeded random contents.
#include "wire/watch.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "../../request_bytes.h"
#include "wire/stream.h"

namespace dht::wire::watch_test {
namespace {

class Samples {
 public:
  explicit Samples(std::uint64_t seed) : random_(seed) {}

  std::uint64_t number() { return random_(); }
  std::uint32_t below(std::uint32_t end) { return static_cast<std::uint32_t>(random_() % end); }
  bool flag() { return below(2) == 0; }
  ChangeStamp stamp() { return {number(), number() | 1U}; }
  std::string text() {
    std::string bytes(1 + below(20), '\0');
    for (char& byte : bytes)
      byte = static_cast<char>(below(256));
    return bytes;
  }
  template <typename Make>
  auto list(Make make) {
    std::vector<decltype(make())> items;
    for (std::uint32_t count = below(4); count > 0; --count)
      items.push_back(make());
    return items;
  }
  JournalRecord record() {
    const std::string key = text();
    return {{stamp(), static_cast<ChangeCause>(below(5))},
            Changes(std::vector<StorageChange>{{.key = key, .value = key, .version = number()}})};
  }
  WatchEvent event() {
    return {.kind = flag() ? WatchEvent::Kind::put : WatchEvent::Kind::erase,
            .key = text(),
            .entry = {.value = Value(text()),
                      .version = number(),
                      .ttl = flag() ? std::nullopt : std::optional(std::chrono::milliseconds(below(1000)))},
            .cause = static_cast<ChangeCause>(below(5)),
            .position = {below(1024), stamp()}};
  }

 private:
  std::mt19937_64 random_;
};

/// Returns the decoded message. Only a reply may end after its header.
template <typename Message>
Message round_trip(const Message& message, std::optional<Message> (*decode)(std::string_view), std::string& bytes) {
  bytes = encode(message);
  CHECK_FALSE(decode(bytes + "x"));
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK((!decode(std::string_view(bytes).substr(0, size)) || size == encode(ReplyHeader{}).size()));
  return decode(bytes).value();
}

template <typename Kind>
void check_result(const typename Kind::Result& result) {
  std::string bytes;
  CHECK((round_trip({{}, result}, request::decode_reply<Kind>, bytes).result == result));
}

TEST_CASE("the messages of watches decode as they were encoded, and with no other length") {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    CAPTURE(seed);
    Samples any{seed};
    const std::string prefix = any.text();
    const auto position = [&] { return PartitionStamp{any.below(1024), any.stamp()}; };
    std::string bytes;
    const PollRequest poll{prefix, any.number(), any.stamp(), any.number(), any.below(99), any.below(99), any.flag()};
    CHECK((round_trip({{}, {poll}}, request::decode_request<request::Poll>, bytes).body.query == poll));
    check_result<request::Poll>(PollAnswer{static_cast<PollAnswer::Status>(any.below(4)), any.number(), any.stamp(),
                                           any.number(), any.list([&] { return any.record(); })});
    const request::Hold hold{any.number(), any.flag()};
    const request::Hold held = round_trip({{}, hold}, request::decode_request<request::Hold>, bytes).body;
    CHECK((held.id == hold.id && held.releases == hold.releases));
    check_result<request::Hold>(any.list(position));
    check_result<request::ReadChanges>({any.list([&] { return any.event(); }), any.list(position), any.text(),
                                        any.text(), any.flag(), any.flag(), std::chrono::milliseconds(any.below(9999)),
                                        any.text()});
  }
}

TEST_CASE("a stream piece carries its stamp and the feeds") {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    Samples any{seed};
    const JournalRecord record = any.record();
    StreamPiece piece{.index = 1, .seq = any.number(), .changes = record.changes};
    if (any.flag()) piece.mark = record.mark;
    if (any.flag()) {
      piece.journal = {any.number(), any.list([&] {
                         return Feed{any.text(), any.number(), any.stamp(), any.stamp()};
                       }),
                       any.list([&] { return any.record(); })};
    }
    const auto decoded = decode_stream_piece(encode(piece));
    REQUIRE(decoded);
    CHECK((decoded->mark == piece.mark && decoded->journal == piece.journal && decoded->changes == piece.changes));
  }
}

TEST_CASE("a token gives its position back, and is refused with the cause if it is cut, changed or foreign") {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    Samples any{seed};
    WatchCursor cursor{.lineage = any.number() & kLineageMask, .low_water = any.stamp(), .listed = kAllListed};
    cursor.low_water.revision /= 2;  // a revision never has its highest bit
    cursor.has_heads = seed % 2 == 0;
    std::optional<WatchCursor> read;
    const auto refusal = [&](std::string_view prefix, const std::string& token) {
      return read_position({.prefix = prefix, .token = token}, read).message;
    };
    std::string token = token_of(cursor, "config/");
    CHECK(token.size() < 40);
    CHECK(refusal("config/", token).empty());
    CHECK((read == cursor));
    CHECK(refusal("other/", token).find("another prefix") != std::string::npos);
    CHECK(refusal("config/", token.substr(0, 1 + any.below(38))).find("characters, not 39") != std::string::npos);
    char& changed = token[any.below(39)];
    changed = static_cast<char>(changed ^ static_cast<char>(1 + any.below(255)));
    CHECK(refusal("config/", token).find("damaged") != std::string::npos);
  }
}

}  // namespace
}  // namespace dht::wire::watch_test
