// FixedWriter, FixedReader: the codec of data messages: little-endian integers and byte strings in a fixed order. The
// length of a byte string comes before it.
//
// The methods for one field are always inlined, because a call costs more than the field, and GCC does not inline them
// in a large translation unit.
//
// Thread rule: none of their own; use one object from one thread at a time.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/assert.h"

namespace dht::wire {

static_assert(std::endian::native == std::endian::little, "the codec copies integers as they lie in memory");

/// Counts the bytes that a FixedWriter would write.
class EncodedSize {
 public:
  template <typename Number>
  void put(Number) noexcept {
    size_ += sizeof(Number);
  }
  void put_bytes(std::string_view bytes) noexcept { size_ += sizeof(std::uint32_t) + bytes.size(); }
  void put_raw(std::string_view bytes) noexcept { size_ += bytes.size(); }

  std::size_t size() const noexcept { return size_; }

 private:
  std::size_t size_ = 0;
};

/// Writes into memory of the caller, which must be large enough.
class FixedWriter {
 public:
  FixedWriter(char* to, std::size_t size) noexcept : at_(to), end_(to + size) {}

  template <typename Number>
  [[gnu::always_inline]] void put(Number number) noexcept {
    static_assert(std::is_integral_v<Number> || std::is_enum_v<Number>);
    DHT_ASSERT(left() >= sizeof number);
    std::memcpy(at_, &number, sizeof number);
    at_ += sizeof number;
  }
  /// Writes the length as 32 bits, and then the bytes.
  void put_bytes(std::string_view bytes) noexcept {
    put(static_cast<std::uint32_t>(bytes.size()));
    put_raw(bytes);
  }
  void put_raw(std::string_view bytes) noexcept {
    DHT_ASSERT(left() >= bytes.size());
    if (!bytes.empty()) std::memcpy(at_, bytes.data(), bytes.size());
    at_ += bytes.size();
  }

  std::size_t left() const noexcept { return static_cast<std::size_t>(end_ - at_); }

 private:
  char* at_;
  char* end_;
};

/// Encodes a message. Calls `fields(out)` twice: to count the bytes, and to write them.
template <typename Fields>
std::string encode_fixed(Fields fields) {
  EncodedSize counter;
  fields(counter);
  std::string bytes(counter.size(), '\0');
  FixedWriter out(bytes.data(), bytes.size());
  fields(out);
  DHT_ASSERT(out.left() == 0);
  return bytes;
}

/// Reads a message that may be malformed. Never reads past its end. After the first error `ok()` is false, and all
/// further fields are zero or empty. The bytes of the message must outlive this object.
class FixedReader {
 public:
  explicit FixedReader(std::string_view bytes) noexcept : at_(bytes.data()), end_(at_ + bytes.size()) {}

  template <typename Number>
  [[gnu::always_inline]] Number get() noexcept {
    static_assert(std::is_integral_v<Number>);
    Number number{};
    if (advance(sizeof number)) std::memcpy(&number, at_ - sizeof number, sizeof number);
    return number;
  }
  /// Reads an enumerator. If its number is above `last`, `ok()` becomes false.
  template <typename Enum>
  Enum get_enum(Enum last) noexcept {
    const auto number = get<std::underlying_type_t<Enum>>();
    if (number > static_cast<std::underlying_type_t<Enum>>(last)) fail();
    return ok_ ? static_cast<Enum>(number) : Enum{};
  }
  [[gnu::always_inline]] std::string_view get_bytes() noexcept {
    const std::size_t size = get<std::uint32_t>();
    return advance(size) ? std::string_view(at_ - size, size) : std::string_view();
  }

  [[gnu::always_inline]] void skip(std::size_t size) noexcept { advance(size); }

  /// Makes `ok()` false, and drops the remaining bytes. Call this if a value is invalid.
  void fail() noexcept {
    ok_ = false;
    at_ = end_;
  }

  std::size_t left() const noexcept { return static_cast<std::size_t>(end_ - at_); }
  std::string_view rest() const noexcept { return {at_, left()}; }
  bool ok() const noexcept { return ok_; }
  /// True if every byte was read and nothing was missing.
  bool complete() const noexcept { return ok_ && at_ == end_; }

 private:
  [[gnu::always_inline]] bool advance(std::size_t size) noexcept {
    if (left() < size) [[unlikely]] {
      fail();
      return false;
    }
    at_ += size;
    return true;
  }

  const char* at_;
  const char* end_;
  bool ok_ = true;
};

/// Like `encode_fixed`, but a short message needs no allocation. A buffer for each thread would be destroyed too early,
/// because the destructor of a global or thread-local object may still send a message.
class EncodedMessage {
 public:
  template <typename Fields>
  explicit EncodedMessage(Fields fields) {
    EncodedSize counter;
    fields(counter);
    const std::size_t size = counter.size();
    if (size > sizeof short_) long_ = std::make_unique_for_overwrite<char[]>(size);
    char* const memory = long_ ? long_.get() : short_;
    FixedWriter out(memory, size);
    fields(out);
    DHT_ASSERT(out.left() == 0);
    bytes_ = {memory, size};
  }
  EncodedMessage(const EncodedMessage&) = delete;
  EncodedMessage& operator=(const EncodedMessage&) = delete;

  /// Valid as long as this object.
  std::string_view bytes() const noexcept { return bytes_; }

 private:
  std::string_view bytes_;
  std::unique_ptr<char[]> long_;
  char short_[2048];
};

/// Reads a number of items. Refuses a wrong number before memory is reserved.
inline std::uint32_t get_count(FixedReader& in, std::size_t least_bytes) noexcept {
  const auto count = in.get<std::uint32_t>();
  if (count <= in.left() / least_bytes) return count;
  in.fail();
  return 0;
}

/// Reads the number of elements, and then each element with `get`, which must take at least one byte. Reserves nothing,
/// so a wrong number costs no memory.
template <typename Get>
auto read_list(FixedReader& in, Get get) {
  std::vector<decltype(get(in))> list;
  for (auto left = in.get<std::uint32_t>(); left > 0 && in.ok(); --left)
    list.push_back(get(in));
  return list;
}

/// Returns `message`, or nullopt if the bytes of `in` were not exactly one valid message.
template <typename Message>
std::optional<Message> checked(Message message, const FixedReader& in) {
  if (!in.complete()) return std::nullopt;
  return message;
}

}  // namespace dht::wire
