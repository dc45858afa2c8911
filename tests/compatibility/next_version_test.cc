// What this version does with the bytes of a later one. The rules in libdht/doc/internals/versions.md rely on this
// behaviour.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "map/map_difference.h"
#include "map/map_head.h"
#include "membership/context/map_history.h"
#include "message_fields.h"
#include "samples.h"

namespace dht::wire {
namespace {

/// A field that is a message, with those of its own fields that are messages, too.
struct NestedField {
  std::uint32_t tag = 0;
  std::vector<NestedField> nested{};
};

/// Puts an unknown field before each field of the message, and of its `nested` messages.
std::string with_unknown_fields(std::string_view message, const std::vector<NestedField>& nested) {
  TaggedWriter w;
  for (TaggedReader r(message); r.next();) {
    w.put_bytes(1000, "of a later version");
    const auto found = std::ranges::find(nested, r.tag(), &NestedField::tag);
    w.put_bytes(r.tag(), found == nested.end() ? r.string() : with_unknown_fields(r.bytes(), found->nested));
  }
  return std::move(w).take();
}

const NestedField kNodes{.tag = map_tag::node};

TEST_CASE("unknown fields are skipped at every depth of a control message") {
  // The tags are those of libdht/doc/internals/wire_format.md.
  const NestedField report{9, {{1}, {3, {{4}, {5}}}, {7}, {9}}};
  const std::vector<NestedField> in_call{{3}, report, {10}, {11, {kNodes}}, {12, {{3}}}, {13}, {20, {{3}}}};
  check_same(decode_call(with_unknown_fields(encode(sample_call()), in_call)), std::optional(sample_call()));

  const NestedField reply{9, {{2}, {3}, {8, {kNodes}}}};
  const NestedField statistics{28, {{1, {{2}, {3}}}, {2}}};
  const std::vector<NestedField> in_answer{{6, {kNodes}}, reply, {10}, {19}, {22, {{3}}}, {24, {{3}}}, statistics};
  check_same(decode_answer(with_unknown_fields(encode(sample_answer()), in_answer)), std::optional(sample_answer()));
}

TEST_CASE("a map loses its unknown fields when it is encoded again") {
  const auto map = decode_cluster_map(with_unknown_fields(encode(sample_map()), {kNodes}));
  REQUIRE(map.has_value());
  CHECK(encode(*map) == encode(sample_map()));
}

TEST_CASE("a difference with unknown fields applies, and later maps must be sent whole") {
  constexpr std::uint64_t kSendersDigest = 77;  // covers the unknown fields, so this version computes another one
  cluster::MapHistory history(std::make_shared<const ClusterMap>(sample_map()));
  ClusterMap later = sample_later_map();
  const std::string first = with_unknown_fields(cluster::encode_difference(sample_map(), later), {kNodes});
  const auto applied = history.apply({later.revision, kSendersDigest, {{history.newest().digest, first}}}, {});
  REQUIRE((applied && *applied == later));
  history.add(applied);

  ++later.revision;
  const std::string second = cluster::encode_difference(*applied, later);
  CHECK((history.apply({later.revision, 78, {{kSendersDigest, second}}}, {}) == nullptr));
  CHECK_FALSE(history.make_update(applied, kSendersDigest).has_value());
}

template <typename Enum>
Enum value_after(Enum last) {
  return static_cast<Enum>(static_cast<int>(last) + 1);
}

TEST_CASE("an unknown value of an enumeration makes the whole message malformed") {
  CHECK_FALSE(decode_call(encode(Call{.kind = value_after(kLastCallKind), .node = {.id = NodeId{1}}})).has_value());
  CHECK_FALSE(decode_answer(encode(Answer{.error = value_after(kLastErrc)})).has_value());
  ClusterMap map = sample_map();
  map.nodes.edit(3).state = value_after(NodeState::down);
  CHECK_FALSE(decode_cluster_map(encode(map)).has_value());
}

TEST_CASE("the handshake with a later version chooses this version, or refuses") {
  Hello later{.version = kProtocolVersion + 1, .min_version = kProtocolVersion, .opener = sample_hello().opener};
  check_same(decode_hello(encode(later) + "more"), std::optional(later));
  check_same(answer(later, {}), {.version = kProtocolVersion, .verdict = HandshakeResult::accepted});
  check_same(decode_hello_reply(encode(HelloReply{}) + "more"), std::optional(HelloReply{}));
  CHECK((decode_confirm(encode_confirm(7) + "more") == 7U));

  later.min_version = later.version;
  CHECK(answer(later, {}).verdict == HandshakeResult::wrong_version);
}

}  // namespace
}  // namespace dht::wire
