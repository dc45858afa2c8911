// TaggedWriter, TaggedReader: the codec of control messages and of the cluster map. A message is a sequence of fields
// with tags. A reader skips the tags that it does not know, so later versions may add fields.
//
//   message = field*
//   field   = tag (varint, 1..2^32-1), length (varint), that many bytes
//
// The bytes of a field have one of these forms. The type of the message defines which one:
//   number   little-endian, without high bytes that are zero: 0 to 8 bytes
//   bytes    as they are
//   message  a sequence of fields
//   list     one field for each element, all with the same tag
// If a field other than a list comes twice, the last one counts. If a field is missing, its value keeps the default.
// The decoder of the message checks the fields that must be there. Most messages use a table (codec/fields.h).
//
//   TaggedWriter w;                          TaggedReader r(bytes);
//   w.put_u64(1, revision);                  while (r.next()) {
//   w.put_id(2, node);                         switch (r.tag()) {
//   w.put_bytes(3, name);                        case 1: m.revision = r.u64(); break;
//   for (auto p : partitions)                    case 2: m.node = r.id<NodeId>(); break;
//     w.put_u64(4, p);                           case 3: m.name = r.string(); break;
//   send(std::move(w).take());                   case 4: m.partitions.push_back(r.u32()); break;
//                                              }
//                                            }
//                                            if (!r.ok()) return std::nullopt;
//
// Thread rule: none of their own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <dht/types.h>

namespace dht::wire {

/// Builds one message. Tags are 1 or more.
class TaggedWriter {
 public:
  void put_u64(std::uint32_t tag, std::uint64_t value);
  void put_bool(std::uint32_t tag, bool value) { put_u64(tag, value ? 1 : 0); }
  void put_bytes(std::uint32_t tag, std::string_view bytes);
  void put_message(std::uint32_t tag, const TaggedWriter& message) { put_bytes(tag, message.bytes_); }
  /// Turns the fields from the offset `start` on into a nested message.
  void wrap_message(std::uint32_t tag, std::size_t start);
  template <typename Tag>
  void put_id(std::uint32_t tag, Id<Tag> id) {
    put_u64(tag, id.value);
  }
  template <typename Enum>
  void put_enum(std::uint32_t tag, Enum value) {
    put_u64(tag, static_cast<std::uint64_t>(static_cast<std::underlying_type_t<Enum>>(value)));
  }

  std::string_view view() const noexcept { return bytes_; }
  /// Returns the bytes of the message. The writer is empty afterwards.
  std::string take() && noexcept { return std::exchange(bytes_, {}); }

 private:
  std::string bytes_;
};

/// Reads a message that may be malformed. Never reads past its end. Only `string()` allocates memory. After the first
/// error, `next()` returns false. The bytes of the message must outlive this object.
class TaggedReader {
 public:
  explicit TaggedReader(std::string_view bytes) noexcept : rest_(bytes) {}

  /// Goes to the next field. Returns false at the end of the message, and if the message is malformed.
  bool next() noexcept;
  std::uint32_t tag() const noexcept { return tag_; }

  // These functions return the value of the current field. If a number is too large, they return zero, and `ok()`
  // becomes false.

  std::uint64_t u64() noexcept;
  std::uint32_t u32() noexcept { return static_cast<std::uint32_t>(number_up_to(0xffff'ffff)); }
  std::uint16_t u16() noexcept { return static_cast<std::uint16_t>(number_up_to(0xffff)); }
  bool boolean() noexcept { return number_up_to(1) != 0; }
  template <typename IdType>
  IdType id() noexcept {
    return IdType{u64()};
  }
  /// Returns an enumerator. If its number is above `last`, `ok()` becomes false.
  template <typename Enum>
  Enum enumeration(Enum last) noexcept {
    return static_cast<Enum>(number_up_to(static_cast<std::uint64_t>(last)));
  }
  /// The result is valid as long as the bytes of the message.
  std::string_view bytes() const noexcept { return field_; }
  std::string string() const { return std::string(field_); }
  /// Returns a reader for the nested message in this field. If the nested reader fails, the caller must call `fail()`
  /// on this reader, too.
  TaggedReader message() const noexcept { return TaggedReader(field_); }

  /// Makes `ok()` false and ends the loop. Call this if a value is invalid.
  void fail() noexcept;
  /// False after the first error. If `ok()` is true after the loop, the message is well-formed.
  bool ok() const noexcept { return ok_; }

 private:
  std::uint64_t number_up_to(std::uint64_t most) noexcept;

  std::string_view rest_;
  std::string_view field_;
  std::uint32_t tag_ = 0;
  bool ok_ = true;
};

}  // namespace dht::wire
