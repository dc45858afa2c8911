// OutputBuffer: the bytes that wait for a client.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/assert.h"

namespace dhtd::listener {

class OutputBuffer {
 public:
  /// Append new output to this text, and change nothing else.
  std::string& text() noexcept { return text_; }
  std::string_view unsent() const noexcept { return {text_.data() + sent_, text_.size() - sent_}; }
  std::uint64_t total_sent() const noexcept { return total_sent_; }

  void drop_sent(std::size_t bytes) {
    sent_ += bytes;
    total_sent_ += bytes;
    DHT_ASSERT(sent_ <= text_.size());
    if (sent_ == text_.size()) {
      sent_ = 0;
      text_.clear();
      if (text_.capacity() > kKeptBytes) text_.shrink_to_fit();
    } else if (sent_ > kKeptBytes && sent_ > text_.size() / 2) {
      text_.substr(sent_).swap(text_);  // `erase` would keep the memory, which no MemoryShare counts
      sent_ = 0;
    }
  }

 private:
  /// An empty buffer keeps at most this much memory.
  static constexpr std::size_t kKeptBytes = 64u * 1024;

  std::string text_;
  std::size_t sent_ = 0;  ///< bytes at the front of `text_` that were sent already
  std::uint64_t total_sent_ = 0;
};

}  // namespace dhtd::listener
