#include "wire/data.h"

#include <string>

#include <dht/error.h>

#include "codec/fixed.h"
#include "codec/little_endian.h"
#include "wire/data_codec.h"
#include "wire/stream.h"

namespace dht::wire {
namespace {

/// The number of bytes between the header and the time to live of a write: the write's kind, the precondition's kind
/// and version.
constexpr std::size_t kBytesBeforeTtl = 10;

}  // namespace

std::error_code ReplyHeader::error_code() const {
  if (code == Code::done) return {};
  if (code != Code::failed || error == 0) return Errc::not_applied;
  return static_cast<Errc>(error);
}

std::string encode(const RequestHeader& header) {
  return encode_fixed([&header](auto& out) { put(out, header); });
}

std::string encode(const ReplyHeader& header) {
  return encode_fixed([&header](auto& out) { put(out, header); });
}

std::string with_size_of(std::string_view rest, std::string_view message) {
  std::string bytes(message);
  put_little_endian(bytes.data() + bytes.size() - sizeof(std::uint32_t), static_cast<std::uint32_t>(rest.size()));
  return bytes;
}

/// With all calls inlined, the compiler drops the reads of the fields that are not needed.
[[gnu::flatten]] std::optional<PrefetchTarget> peek_subject(std::uint16_t type, std::string_view bytes) noexcept {
  FixedReader in(bytes);
  PrefetchTarget subject;
  switch (static_cast<MessageType>(type)) {
    case MessageType::get:
      subject.partition = get_request_header(in).partition;
      subject.key = in.get_bytes();
      break;
    case MessageType::write:
      subject.partition = get_request_header(in).partition;
      in.skip(kBytesBeforeTtl);
      get_ttl(in);
      subject.key = in.get_bytes();
      break;
    case MessageType::stream_piece:
      peek_stream_piece(in, subject.partition, subject.key);
      break;
    case MessageType::stream_ack:
      peek_stream_ack(in, subject.partition);
      break;
    default:
      return std::nullopt;
  }
  if (!in.ok()) return std::nullopt;
  return subject;
}

void overwrite_header(std::string& request, const RequestHeader& header) {
  FixedReader in(request);
  get_request_header(in);
  const EncodedMessage encoded([&header](auto& out) { put(out, header); });
  request.replace(0, request.size() - in.left(), encoded.bytes());
}

std::optional<ReplyHeader> decode_reply_header(std::string_view bytes) {
  FixedReader in(bytes);
  const ReplyHeader header = get_reply_header(in);
  if (!in.ok()) return std::nullopt;
  return header;
}

std::optional<RequestHeader> decode_request_header(std::string_view bytes) {
  FixedReader in(bytes);
  const RequestHeader header = get_request_header(in, false);
  if (!in.ok()) return std::nullopt;
  return header;
}

}  // namespace dht::wire
