// Just enough of Protocol Buffers for etcd's messages, whose fields are integers, strings and messages.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace protobuf {

inline constexpr unsigned kHasLength = 2;

inline std::string varint(std::uint64_t number) {
  std::string bytes;
  for (; number >= 0x80; number >>= 7U)
    bytes += static_cast<char>(number | 0x80U);
  return bytes + static_cast<char>(number);
}

inline std::string with_length(std::string_view text) { return varint(text.size()).append(text); }
inline std::string field(unsigned tag, std::string_view text) {
  return varint(tag << 3U | kHasLength) + with_length(text);
}
inline std::string number_field(unsigned tag, std::uint64_t number) { return varint(tag << 3U) + varint(number); }

inline std::uint64_t take_varint(std::string_view& bytes) {
  std::uint64_t number = 0;
  for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    const std::uint64_t byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    number |= (byte & 0x7FU) << shift;
    if (byte < 0x80) return number;
  }
  throw std::runtime_error("a response is malformed");
}

struct Field {
  std::uint64_t number = 0;
  std::string_view bytes;  ///< points into the message
};

inline std::vector<Field> find_all(std::string_view message, unsigned tag) {
  std::vector<Field> found;
  while (!message.empty()) {
    const std::uint64_t head = take_varint(message);
    const std::uint64_t number = take_varint(message);
    const std::string_view bytes = message.substr(0, (head & 7U) == kHasLength ? number : 0);
    message.remove_prefix(bytes.size());
    if (head >> 3U == tag) found.push_back({number, bytes});
  }
  return found;
}

/// An absent field is zero and empty.
inline Field find(std::string_view message, unsigned tag) {
  const std::vector<Field> found = find_all(message, tag);
  return found.empty() ? Field{} : found.back();
}

}  // namespace protobuf
