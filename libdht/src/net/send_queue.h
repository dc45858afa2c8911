// SendQueue: the frames that wait to be sent over one connection. Small frames are gathered into chunks, so that one
// write sends many frames. A long message is sent in fragments, one fragment in each write. Frames added later are sent
// after the last fragment.
//
// Thread rule: none of its own; the connection guards it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "wire/frame.h"

namespace dht::net {

class SendQueue {
 public:
  /// `limit` is the greatest `size()`, in bytes.
  explicit SendQueue(std::size_t limit) : limit_(limit) {}

  /// Adds a frame. Returns false if the queue would exceed its limit. An empty queue takes a frame of any size.
  bool add(const wire::FrameHeader& header, std::string_view payload);
  /// Like `add`, but for a message that must be sent in fragments. If an empty queue takes one of more than half its
  /// limit, that message does not count for later frames. Otherwise one large reply would leave no room for a small
  /// one.
  bool add_long(Frame message, Lane lane);
  /// The number of bytes that are queued or being written.
  std::size_t size() const noexcept { return waiting_ + held_ + leaving_; }
  /// Appends to `chunks` what to write next: the frames before the first long message, and the next fragment of that
  /// message. Both count in `size()` until `written` is called. If nothing is appended, no frame waits.
  void take(std::vector<std::string>& chunks);
  /// Call this when the chunks from `take` are sent. Clears `chunks`, and keeps the memory of one chunk for reuse.
  void written(std::vector<std::string>& chunks);

 private:
  struct LongMessage {
    std::uint16_t type = 0;
    Lane lane = Lane::control;
    std::string payload;
    SharedBytes rest;
    std::size_t sent = 0;
    std::vector<std::string> behind;  ///< frames to send after this message
    std::size_t bytes_behind = 0;
    bool is_beside_limit = false;
  };

  bool fits(std::size_t bytes) const noexcept;
  void take_fragment(std::vector<std::string>& chunks);

  std::size_t limit_;
  std::size_t waiting_ = 0;  ///< bytes in chunks_
  std::size_t held_ = 0;     ///< bytes in long_ that `take` has not returned yet
  std::size_t leaving_ = 0;  ///< bytes that `take` has returned and that are not yet written
  std::vector<std::string> chunks_;
  std::deque<LongMessage> long_;  ///< messages to send after chunks_
  std::string spare_;
};

}  // namespace dht::net
