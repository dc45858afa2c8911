// ControlRecordLimit: limits the TLS records that bring no data, such as handshake messages and updates of keys.
//
// GnuTLS keeps each record of an incomplete handshake message, even an empty one and even after the handshake. So
// without this limit anybody could fill the node's memory. The limit grows with the data, because keys wear out.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace dht::gnutls {

class ControlRecordLimit {
 public:
  /// Removes and returns the input up to the end of the present record (RFC 8446, 5.1).
  std::string_view take_record(std::string_view& input) noexcept {
    std::size_t taken = 0;
    for (; header_bytes_ < kHeaderBytes && taken < input.size(); ++header_bytes_) {
      length_ = static_cast<std::uint16_t>(length_ << 8 | static_cast<unsigned char>(input[taken++]));
      missing_bytes_ = length_;  // the length is in the last two bytes of the header
    }
    const std::size_t body_bytes = std::min(missing_bytes_, input.size() - taken);
    missing_bytes_ -= body_bytes;
    const std::string_view piece = input.substr(0, taken + body_bytes);
    input.remove_prefix(piece.size());
    return piece;
  }

  /// Call this after each `take_record`, with the size of its plaintext. Returns false if the limit is exceeded.
  bool count_received(std::size_t data_bytes) noexcept {
    if (header_bytes_ < kHeaderBytes || missing_bytes_ > 0) return true;
    header_bytes_ = 0;
    data_bytes_ += data_bytes;
    if (data_bytes == 0) control_bytes_ += kRecordOverhead + length_;
    return control_bytes_ <= kFirstControlBytes + data_bytes_ / kDataBytesPerControlByte;
  }
  void count_sent(std::size_t data_bytes) noexcept { data_bytes_ += data_bytes; }

 private:
  static constexpr std::size_t kHeaderBytes = 5;
  static constexpr std::size_t kRecordOverhead = 4096;  ///< GnuTLS' memory for an empty record
  static constexpr std::size_t kFirstControlBytes = 96 * 1024;
  static constexpr std::size_t kDataBytesPerControlByte = 256;

  std::size_t header_bytes_ = 0;  ///< of the present record, as are the next two
  std::uint16_t length_ = 0;
  std::size_t missing_bytes_ = 0;
  std::uint64_t control_bytes_ = 0;
  std::uint64_t data_bytes_ = 0;
};

}  // namespace dht::gnutls
