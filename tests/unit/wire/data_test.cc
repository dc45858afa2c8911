#include "wire/data.h"

#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>

#include "../../request_bytes.h"
#include "wire/stream.h"

namespace dht::wire {
namespace {

using namespace request;

const RequestHeader kHeader{.request = 7, .deadline_ms = 5000, .partition = 1023, .revision = 42};
const ReplyHeader kReply{.request = 7, .code = ReplyHeader::Code::failed, .error = 3, .revision = 43};

std::vector<Change> sample_changes() {
  return {{.kind = StorageChange::Kind::put,
           .key = "k",
           .value = std::string("\0v", 2),
           .version = 13,
           .copy_of = ClusterId{14}},
          {.kind = StorageChange::Kind::erase, .key = "gone"}};
}

StreamPiece sample_piece() {
  return {.stream = {.partition = 5, .term = 6, .since = 7, .attempt = 15},
          .index = 8,
          .start = PieceKind::copy,
          .seq = 9,
          .committed = 4,
          .last_version = 10,
          .starts = {{1, 1}, {6, 8}},
          .merges = {{.joiner = NodeId{11}, .number = 12}},
          .changes = sample_changes()};
}

/// Checks that the message is refused if it is cut off at any byte, or has a byte too many.
template <typename Decode>
void refuses_every_other_length(const std::string& bytes, Decode decode) {
  CHECK(decode(bytes).has_value());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(decode(std::string_view(bytes).substr(0, size)).has_value());
  }
  CHECK_FALSE(decode(bytes + 'x').has_value());
}

TEST_CASE("requests are decoded as they were encoded") {
  const std::string get_bytes = encode(Request<Get>{kHeader, {"key"}});
  const auto get = decode_request<Get>(get_bytes);
  REQUIRE(get);
  CHECK(get->header == kHeader);
  CHECK(get->body.key == "key");

  const std::string bytes = encode(Request<Write>{
      kHeader, {{.kind = WriteRequest::Kind::erase, .key = "key", .value = "value"}, Precondition::matches(99)}});
  const auto write = decode_request<Write>(bytes);
  REQUIRE(write);
  CHECK(write->body.request.kind == WriteRequest::Kind::erase);
  CHECK(write->body.request.key == "key");
  CHECK(write->body.request.value == "value");
  CHECK(write->body.precondition == Precondition::matches(99));
  CHECK(decode_request_header(bytes) == kHeader);

  for (const MergeMode mode : {MergeMode::newer_wins, MergeMode::check}) {
    const MergeBatch batch{
        .joiner = NodeId{1}, .from = ClusterId{2}, .number = 3, .changes = sample_changes(), .mode = mode};
    const auto merge = decode_request<Merge>(encode(Request<Merge>{kHeader, {batch}}));
    REQUIRE(merge);
    CHECK(merge->body.batch == batch);
  }
  const MergeBatch later{.number = 2, .mode = MergeMode::check, .replaced = 7};
  CHECK(decode_request<Merge>(encode(Request<Merge>{kHeader, {later}})).value_or(Request<Merge>{}).body.batch == later);
  CHECK_FALSE(decode_request<Merge>(encode(Request<Merge>{kHeader, {{.mode = MergeMode{3}}}})));

  const auto drop = decode_request<DropCopies>(encode(Request<DropCopies>{kHeader, {ClusterId{8}}}));
  REQUIRE(drop);
  CHECK(drop->body.cluster == ClusterId{8});
}

TEST_CASE("replies are decoded as they were encoded, with their error") {
  const std::string bytes = encode(Reply<Get>{kReply, Entry{Value(std::string("value")), 77}});
  const auto get = decode_reply<Get>(bytes);
  REQUIRE(get);
  CHECK(get->header == kReply);
  CHECK(get->result == Entry{Value("value"), 77});
  CHECK(get->header.error_code() == Errc::precondition_failed);

  const auto write = decode_reply<Write>(encode(Reply<Write>{kReply, {.version = 5, .existed = true}}));
  REQUIRE(write);
  CHECK(write->result == WriteResult{.version = 5, .existed = true});
  CHECK(decode_reply<Merge>(encode(Reply<Merge>{kReply}))->header == kReply);
  CHECK(ReplyHeader{.code = ReplyHeader::Code::wrong_node}.error_code() == Errc::not_applied);
  CHECK_FALSE(ReplyHeader{}.error_code());
}

TEST_CASE("a reply may have every known error code, and no other") {
  ReplyHeader header{.request = 1, .code = ReplyHeader::Code::failed};
  for (int code = 1; code <= static_cast<int>(kLastErrc); ++code) {
    header.error = static_cast<std::uint8_t>(code);
    const auto reply = decode_reply<Write>(encode(Reply<Write>{.header = header}));
    REQUIRE(reply);
    CHECK(reply->header.error_code() == static_cast<Errc>(code));
  }
  for (const int code : {0, static_cast<int>(kLastErrc) + 1}) {
    header.error = static_cast<std::uint8_t>(code);
    CHECK_FALSE(decode_reply<Write>(encode(Reply<Write>{.header = header})));
  }
}

TEST_CASE("stream pieces and acknowledgements are decoded as they were encoded") {
  CHECK(decode_stream_piece(encode(sample_piece())) == sample_piece());
  const StreamAck ack{.stream = {.partition = 1, .term = 2, .since = 3}, .index = 4, .refused = true};
  CHECK(decode_stream_ack(encode(ack)) == ack);
}

TEST_CASE("an empty key, a copy of no cluster and an unknown error code are refused") {
  CHECK_FALSE(decode_request<Get>(encode(Request<Get>{kHeader, {""}})));
  CHECK_FALSE(decode_request<Write>(encode(Request<Write>{kHeader, {{.key = "", .value = "v"}, {}}})));
  CHECK_FALSE(decode_request<DropCopies>(encode(Request<DropCopies>{kHeader, {ClusterId{}}})));
  for (const int error : {0, static_cast<int>(kLastErrc) + 1, 255}) {
    ReplyHeader header = kReply;
    header.error = static_cast<std::uint8_t>(error);
    CHECK_FALSE(decode_reply<Merge>(encode(Reply<Merge>{header})));
  }
}

TEST_CASE("encode_briefly() gives the same bytes as encode(), for messages of any size") {
  for (const std::size_t size : {std::size_t{1}, std::size_t{5000}, std::size_t{3'000'000}, std::size_t{7}}) {
    const std::string value(size, 'v');
    const Reply<Get> reply{kReply, Entry{Value(value), 77}};
    CHECK((decode_reply<Get>(encode(reply))->result == reply.result));
    StreamPiece piece = sample_piece();
    piece.changes = {{.kind = StorageChange::Kind::put, .key = "k", .value = value, .version = 1}};
    CHECK(encode_briefly(piece).bytes() == encode(piece));
  }
}

TEST_CASE("a long message can be encoded without its last part, which is then sent without a copy") {
  const std::string value(300'000, 'v');
  const auto write = [](std::string_view bytes) {
    return encode(Request<Write>{kHeader, {{.key = "key", .value = bytes}}});
  };
  CHECK((with_size_of(value, write({})) + value == write(value)));
  const auto reply = [](std::string_view bytes) { return encode(Reply<Get>{kReply, Entry{Value(bytes), 5}}); };
  CHECK((with_size_of(value, reply({})) + value == reply(value)));
  StreamPiece piece = sample_piece();
  REQUIRE(ends_with_changes(piece));
  CHECK(encode_without_changes(piece) + std::string(piece.changes.encoded()) == encode(piece));
  piece.start = PieceKind::replace;
  CHECK_FALSE(ends_with_changes(piece));
}

TEST_CASE("peek_subject() finds the partition and the key of a message without decoding it") {
  const auto subject = [](MessageType type, const std::string& bytes) {
    const auto peeked = peek_subject(static_cast<std::uint16_t>(type), bytes);
    return peeked ? std::to_string(peeked->partition) + " " + std::string(peeked->key) : "none";
  };
  CHECK(subject(MessageType::get, encode(Request<Get>{kHeader, {"key"}})) == "1023 key");
  CHECK(subject(MessageType::write, encode(Request<Write>{kHeader, {{.key = "key", .value = "v"}, {}}})) == "1023 key");
  CHECK(subject(MessageType::stream_piece, encode(sample_piece())) == "5 k");
  CHECK(subject(MessageType::stream_piece, encode(StreamPiece{.stream = {.partition = 6}})) == "6 ");
  CHECK(subject(MessageType::stream_ack, encode(StreamAck{.stream = {.partition = 7}})) == "7 ");
  CHECK(subject(MessageType::done_reply, encode(Reply<Merge>{kReply})) == "none");
  const std::string piece = encode(sample_piece());
  for (std::size_t size = 0; size < piece.size(); ++size)
    peek_subject(static_cast<std::uint16_t>(MessageType::stream_piece), std::string_view(piece).substr(0, size));
  CHECK(subject(MessageType::stream_piece, piece.substr(0, 20)) == "none");
}

TEST_CASE("a message that is cut short or too long is refused") {
  refuses_every_other_length(encode(Request<Get>{kHeader, {"key"}}), [](auto b) { return decode_request<Get>(b); });
  refuses_every_other_length(encode(Request<Write>{kHeader, {{.key = "k", .value = "v"}, {}}}),
                             [](auto b) { return decode_request<Write>(b); });
  refuses_every_other_length(encode(Request<Merge>{kHeader, {{.changes = sample_changes()}}}),
                             [](auto b) { return decode_request<Merge>(b); });
  refuses_every_other_length(encode(Reply<Get>{kReply, Entry{Value(std::string("v")), 1}}),
                             [](auto b) { return decode_reply<Get>(b); });
  refuses_every_other_length(encode(sample_piece()), [](auto b) { return decode_stream_piece(b); });
}

TEST_CASE("a message with flipped bytes is refused, or decodes to another message") {
  std::mt19937_64 random(1);
  const std::string sound = encode(sample_piece());
  for (int round = 0; round < 20000; ++round) {
    std::string bytes = sound;
    for (int flips = 0; flips < 3; ++flips)
      bytes[random() % bytes.size()] = static_cast<char>(random());
    if (const auto piece = decode_stream_piece(bytes)) CHECK(encode(*piece).size() == bytes.size());
  }
}

}  // namespace
}  // namespace dht::wire
