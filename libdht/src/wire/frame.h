// Frames: how the bytes on a peer connection are divided into messages. The format is in
// libdht/doc/internals/wire_format.md.
//
// Thread rule: pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <dht/transport.h>

namespace dht::wire {

inline constexpr std::size_t kFrameHeaderBytes = 12;
/// The longest frame, header included. A longer message is sent in fragments (wire/fragment.h).
inline constexpr std::size_t kMaxFrameBytes = 128 * 1024;
inline constexpr std::size_t kMaxWholePayload = kMaxFrameBytes - kFrameHeaderBytes;
using FrameHeader = std::array<char, kFrameHeaderBytes>;

/// The transport uses this frame type and all greater types itself. It never delivers such frames to a receiver.
inline constexpr std::uint16_t kFirstTransportType = 0xFF00;

enum class FramePart : std::uint8_t { whole, first_fragment, next_fragment };

/// Returns the header that goes before `frame.payload`. The payload must not exceed kMaxWholePayload.
FrameHeader encode_frame_header(Frame frame, Lane lane, FramePart part = FramePart::whole);
void append_frame(std::string& out, Frame frame, Lane lane);

/// The result of `decode_frame`: the first frame in the received bytes, or the reason why there is none.
struct DecodedFrame {
  enum class State : std::uint8_t {
    complete,    ///< `frame`, `lane` and `size` are set
    fragment,    ///< `part` is set, too: pass the frame to a Reassembly
    incomplete,  ///< more bytes are needed: at least `size` in total
    oversized,   ///< the payload is longer than allowed: close the connection
    corrupt,     ///< the checksum or a fixed field is wrong: close the connection
  };
  State state = State::incomplete;
  Frame frame{};  ///< its payload is a view of the decoded bytes
  Lane lane = Lane::control;
  FramePart part = FramePart::whole;
  std::size_t size = 0;  ///< bytes of the header and the payload
};

/// Reads one frame without copying it. While the frame is incomplete, only its length is read.
DecodedFrame decode_frame(std::string_view bytes, std::size_t max_payload = kMaxWholePayload);

}  // namespace dht::wire
