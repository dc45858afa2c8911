// Fragments: the parts of a message that is too long for one frame. Each fragment is a short step for both sides, so
// other connections get their turn in between. The format is in libdht/doc/internals/wire_format.md.
//
// Thread rule: none of its own; each connection has its own Reassembly.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include <dht/transport.h>

#include "wire/frame.h"

namespace dht::wire {

/// The number of message bytes in each fragment except the last. A 32-bit number comes before these bytes.
inline constexpr std::size_t kFragmentBytes = kMaxWholePayload - sizeof(std::uint32_t);

/// Appends a frame to `out` with the fragment of `message` that begins at `offset`. Returns the offset of the next
/// fragment, or the size of the message if this was the last fragment.
std::size_t append_fragment(std::string& out, Frame message, Lane lane, std::size_t offset);

/// Puts the fragments of a message together again, one message at a time.
class Reassembly {
 public:
  enum class State : std::uint8_t {
    incomplete,
    complete,   ///< `message` is whole
    oversized,  ///< the message is longer than allowed: close the connection
    corrupt,    ///< the fragment does not follow the one before: close the connection
  };

  explicit Reassembly(std::size_t max_payload = kMaxFramePayload) : max_payload_(max_payload) {}

  /// Adds the next fragment. Reserves memory step by step, because the length in the first fragment may be false. Do
  /// not call `add` after an error.
  State add(const DecodedFrame& fragment);
  /// Returns the complete message. It is valid until `clear`.
  Frame message() const noexcept { return {type_, {bytes_.get(), size_}}; }
  /// True from the first fragment until `clear`. During this time no other frame may come.
  bool is_under_way() const noexcept { return bytes_ != nullptr; }
  void clear() noexcept;

 private:
  void make_room(std::size_t needed);

  std::size_t max_payload_;
  std::uint16_t type_ = 0;
  std::unique_ptr<char[]> bytes_;
  std::size_t capacity_ = 0;
  std::size_t size_ = 0;   ///< bytes received so far
  std::size_t whole_ = 0;  ///< bytes of the whole message
};

}  // namespace dht::wire
