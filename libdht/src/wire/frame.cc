#include "wire/frame.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "codec/little_endian.h"

namespace dht::wire {
namespace {

// The offsets of the fields in the header.
constexpr std::size_t kLengthAt = 0;
constexpr std::size_t kChecksumAt = 4;
constexpr std::size_t kTypeAt = 8;
constexpr std::size_t kLaneAt = 10;
constexpr std::size_t kPartAt = 11;

/// Returns the checksum of the whole frame, except the checksum field.
std::uint32_t checksum(const char* header, std::string_view payload) {
  const std::uint64_t before = get_little_endian<std::uint32_t>(header + kLengthAt);
  const std::uint64_t after = get_little_endian<std::uint32_t>(header + kTypeAt);
  return base::prefixed_crc32c(before | after << 32U, payload);
}

}  // namespace

FrameHeader encode_frame_header(Frame frame, Lane lane, FramePart part) {
  DHT_ASSERT(frame.payload.size() <= kMaxWholePayload);
  FrameHeader header{};
  put_little_endian(header.data() + kLengthAt, static_cast<std::uint32_t>(frame.payload.size()));
  put_little_endian(header.data() + kTypeAt, frame.type);
  header[kLaneAt] = static_cast<char>(lane);
  header[kPartAt] = static_cast<char>(part);
  put_little_endian(header.data() + kChecksumAt, checksum(header.data(), frame.payload));
  return header;
}

void append_frame(std::string& out, Frame frame, Lane lane) {
  const FrameHeader header = encode_frame_header(frame, lane);
  out.append(header.data(), header.size());
  out.append(frame.payload);
}

DecodedFrame decode_frame(std::string_view bytes, std::size_t max_payload) {
  using State = DecodedFrame::State;
  if (bytes.size() < kFrameHeaderBytes) return {.state = State::incomplete, .size = kFrameHeaderBytes};
  const auto length = get_little_endian<std::uint32_t>(bytes.data() + kLengthAt);
  if (length > max_payload) return {.state = State::oversized};
  const std::size_t size = kFrameHeaderBytes + length;
  if (bytes.size() < size) return {.state = State::incomplete, .size = size};

  const std::string_view payload(bytes.data() + kFrameHeaderBytes, length);
  if (get_little_endian<std::uint32_t>(bytes.data() + kChecksumAt) != checksum(bytes.data(), payload)) {
    return {.state = State::corrupt};
  }
  const auto lane = static_cast<unsigned char>(bytes[kLaneAt]);
  const auto part = static_cast<unsigned char>(bytes[kPartAt]);
  if (lane >= kLanes || part > static_cast<unsigned char>(FramePart::next_fragment)) return {.state = State::corrupt};
  return {.state = part == 0 ? State::complete : State::fragment,
          .frame = {.type = get_little_endian<std::uint16_t>(bytes.data() + kTypeAt), .payload = payload},
          .lane = static_cast<Lane>(lane),
          .part = static_cast<FramePart>(part),
          .size = size};
}

}  // namespace dht::wire
