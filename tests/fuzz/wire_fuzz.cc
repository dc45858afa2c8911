// Fuzzes all parsers of input from peers: frames, fragments, handshake, tagged fields, control messages, data messages
// and the cluster map. The first byte chooses the parser.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include <dht/cluster_map.h>
#include <dht/peer_protocol.h>

#include "../request_bytes.h"
#include "codec/tagged.h"
#include "map/map_difference.h"
#include "model/collection.h"
#include "model/edit.h"
#include "model/sorted_set.h"
#include "pubsub/frames.h"
#include "wire/control.h"
#include "wire/fragment.h"
#include "wire/frame.h"
#include "wire/handshake.h"
#include "wire/journal.h"
#include "wire/query.h"
#include "wire/read_grant.h"
#include "wire/stream.h"
#include "wire/watch.h"

namespace {

using namespace dht;
using namespace dht::wire;

/// Aborts if the condition does not hold, which libFuzzer reports as a crash.
void require(bool holds) {
  if (!holds) std::abort();
}

void fuzz_frames(std::string_view bytes) {
  while (true) {
    const DecodedFrame decoded = decode_frame(bytes, 1024);
    if (decoded.state == DecodedFrame::State::incomplete) require(decoded.size > bytes.size());
    if (decoded.state != DecodedFrame::State::complete) return;
    require(decoded.size == kFrameHeaderBytes + decoded.frame.payload.size());
    std::string again;
    append_frame(again, decoded.frame, decoded.lane);
    require(again == bytes.substr(0, decoded.size));
    bytes.remove_prefix(decoded.size);
  }
}

/// Fragments of one message in any order, some of them cut short. One byte of the input chooses each. If Reassembly
/// completes a message, it must be the original one.
void fuzz_fragments(std::string_view bytes) {
  static const std::string message = [] {
    std::string made;
    while (made.size() < 5 * kFragmentBytes / 2)
      made += std::to_string(made.size());
    return made;
  }();
  Reassembly reassembly(message.size());
  for (const char choice : bytes) {
    const auto chosen = static_cast<unsigned char>(choice);
    const auto type = static_cast<std::uint16_t>(chosen >> 7);
    std::string fragment;
    append_fragment(fragment, {type, message}, Lane::request, chosen % 3 * kFragmentBytes);
    DecodedFrame decoded = decode_frame(fragment);
    require(decoded.state == DecodedFrame::State::fragment);
    if ((chosen & 0x40) != 0) decoded.frame.payload.remove_suffix(chosen % 64);
    if ((chosen & 0x20) != 0) decoded.frame.payload.remove_prefix(chosen % 16);
    const Reassembly::State state = reassembly.add(decoded);
    if (state == Reassembly::State::incomplete) continue;
    if (state != Reassembly::State::complete) return;
    require(reassembly.message().payload == message);
    reassembly.clear();
  }
}

/// Fuzzes the payload without its frame: the fuzzer would hardly ever find a valid checksum.
void fuzz_handshake(std::string_view bytes) {
  if (const auto hello = decode_hello(bytes); hello && hello->opener.address.host.size() < 1000) {
    const std::string again = encode(*hello);
    require(again == bytes.substr(0, again.size()));
    const HelloReply reply = answer(*hello, {NodeId{1}, ClusterId{2}, {}});
    require(decode_hello_reply(encode(reply))->verdict == reply.verdict);
  }
  if (const auto reply = decode_hello_reply(bytes)) {
    const std::string again = encode(*reply);
    require(again == bytes.substr(0, again.size()));
  }
  (void)compare_prefix(bytes, kPeerRequest);
}

void fuzz_tagged(std::string_view bytes) {
  std::size_t fields = 0;
  TaggedReader reader(bytes);
  while (reader.next()) {
    ++fields;
    (void)reader.tag();
    (void)reader.u64();
    (void)reader.string();
  }
  require(fields <= bytes.size());
}

/// If the input can be decoded, then the encoded result can be decoded, too, and stays the same.
template <typename Decode>
void require_stable(Decode decode, std::string_view bytes) {
  const auto message = decode(bytes);
  if (!message) return;
  const std::string sent = encode(*message);
  const auto again = decode(sent);
  require(again && encode(*again) == sent);
}

void fuzz_control(std::string_view bytes) {
  require_stable(decode_call, bytes);
  require_stable(decode_answer, bytes);
}

template <typename... Kinds>
void fuzz_kinds(request::KindList<Kinds...> /*list*/, std::string_view bytes) {
  (require_stable(request::decode_request<Kinds>, bytes), ...);
  (require_stable(request::decode_reply<Kinds>, bytes), ...);
}

void fuzz_data(std::string_view bytes) {
  require_stable(decode_stream_piece, bytes);
  require_stable(decode_stream_ack, bytes);
  require_stable(decode_read_grant_message, bytes);
}

/// Each kind of request is fuzzed as soon as it is in one of the lists. Most inputs would fail in the header, so they
/// are also tried behind a sound one.
void fuzz_requests(std::string_view bytes) {
  for (const std::string& header : {std::string(), encode(RequestHeader{}), encode(ReplyHeader{})}) {
    const std::string message = header + std::string(bytes);
    fuzz_kinds(request::PeerKinds(), message);
    fuzz_kinds(request::ClientKinds(), message);
  }
}

void fuzz_watches(std::string_view bytes) {
  std::optional<WatchCursor> cursor;
  if (!read_position({.cursor = bytes}, cursor) && cursor) require(encode(*cursor).size() == bytes.size());
  if (!read_position({.token = bytes}, cursor) && cursor) require(token_of(*cursor, "") == bytes);
}

void fuzz_pubsub(std::string_view bytes) {
  require_stable(decode_query, bytes);
  require_stable(pubsub::decode_ack, bytes);
  require_stable(pubsub::decode_census, bytes);
  require_stable(pubsub::decode_census_reply, bytes);
  require_stable(pubsub::decode_subscription, bytes);
  if (const auto frame = pubsub::decode_publication(bytes); frame && frame->message)
    require(encode_publication_head(frame->position, frame->settled, &*frame->message) + frame->message->payload ==
            bytes);
  if (const auto deliveries = pubsub::decode_deliveries(bytes))
    require(pubsub::encode_deliveries(*deliveries).size() == bytes.size());
}

/// The first byte splits the rest into an edit and the items of a value, which gets a valid mark and checksum.
void fuzz_collections(std::string_view bytes) {
  if (bytes.empty()) return;
  const std::string_view edit = bytes.substr(1, static_cast<unsigned char>(bytes[0]));
  const std::string_view items = bytes.substr(1 + edit.size());
  for (const ValueType type : {ValueType::hash, ValueType::set, ValueType::sorted_set}) {
    base::CollectionWriter writer(type);
    writer.add_items(items);
    const std::optional<std::string> value = std::move(writer).finish();
    if (const auto collection = base::Collection::in(value.value_or(""))) require(collection->size() > 0);
    const base::EditResult result = base::apply_edit(edit, value, 4096);
    require(!result.error || !result.is_change);
    if (!result.is_change || !result.value) continue;
    const bool edits_scores = base::sorted_set_kind_of(edit).has_value();
    const bool edits_string = static_cast<Edit::Kind>(edit[0]) >= Edit::Kind::append && !edits_scores;
    require(scores_of(*result.value).has_value() == edits_scores);
    require((type_of(*result.value) == ValueType::string) == edits_string);
    require(!value || type_of(*result.value) == type_of(*value));
    require(fields_of(*result.value).has_value() != members_of(*result.value).has_value() || edits_string ||
            edits_scores);
  }
}

void fuzz_map(std::string_view bytes) {
  if (const auto map = decode_cluster_map(bytes)) {
    require(!violation(*map));
    require(decode_cluster_map(encode(*map)) == *map);
  }
  static const ClusterMap kBase = found_cluster(ClusterId{7}, {.partitions = 4}, NodeId{3}, "n3", {"host", 1});
  // Begin with a valid difference, which the fuzzer would hardly find.
  ClusterMap next = kBase;
  ++next.revision;
  if (const auto map = cluster::apply_difference(kBase, cluster::encode_difference(kBase, next).append(bytes))) {
    require(!violation(*map));
    require(cluster::digest_of(kBase) + cluster::change_of_digest(kBase, *map) == cluster::digest_of(*map));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 8) {
    case 0:
      fuzz_frames(bytes);
      break;
    case 1:
      fuzz_handshake(bytes);
      break;
    case 2:
      fuzz_tagged(bytes);
      break;
    case 3:
      fuzz_control(bytes);
      break;
    case 4:
      fuzz_map(bytes);
      break;
    case 5:
      fuzz_data(bytes);
      fuzz_requests(bytes);
      fuzz_watches(bytes);
      fuzz_pubsub(bytes);
      break;
    case 6:
      fuzz_fragments(bytes);
      break;
    case 7:
      fuzz_collections(bytes);
      break;
  }
  return 0;
}
