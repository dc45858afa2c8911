// ReceivedFrames: the next complete frames that a connection has received, at most 16. The receiver first gets a hint
// that lists these frames, and then the frames one by one.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>

#include <dht/transport.h>

#include "wire/frame.h"
#include "wire/handshake.h"

namespace dht::net {

class ReceivedFrames {
 public:
  using State = wire::DecodedFrame::State;

  /// Decodes the frames at the beginning of `bytes`, without copying them. A frame of another lane, or of one of the
  /// transport's own types except Proof, counts as corrupt.
  void decode(std::string_view bytes, Lane lane) {
    count_ = 0;
    for (state_ = State::complete; state_ == State::complete && count_ < kMost;) {
      const wire::DecodedFrame decoded = wire::decode_frame(bytes);
      state_ = decoded.state;
      if (state_ != State::complete) {
        if (state_ == State::fragment) keep_fragment(decoded, lane);
        return;
      }
      if (!is_for(decoded, lane)) {
        state_ = State::corrupt;
        return;
      }
      frames_[count_++] = decoded.frame;
      bytes.remove_prefix(decoded.size);
    }
  }

  std::span<const Frame> frames() const noexcept { return {frames_.data(), count_}; }
  /// The state of the bytes that follow `frames()`. `complete`: the batch is full, and those bytes are not decoded.
  State state() const noexcept { return state_; }
  /// The fragment that follows `frames()`. Valid only if `state()` is `fragment`.
  const wire::DecodedFrame& fragment() const noexcept { return fragment_; }

 private:
  /// The most frames in a batch. With more, the data for the first frames would leave the processor's caches too early.
  static constexpr std::size_t kMost = 16;

  static bool is_for(const wire::DecodedFrame& decoded, Lane lane) noexcept {
    return decoded.lane == lane &&
           (decoded.frame.type < wire::kFirstTransportType || decoded.frame.type == wire::kProofType);
  }
  void keep_fragment(const wire::DecodedFrame& decoded, Lane lane) noexcept {
    fragment_ = decoded;
    if (!is_for(decoded, lane)) state_ = State::corrupt;
  }

  std::array<Frame, kMost> frames_;
  std::size_t count_ = 0;
  wire::DecodedFrame fragment_;
  State state_ = State::incomplete;
};

}  // namespace dht::net
