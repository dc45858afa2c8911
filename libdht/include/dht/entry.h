// Entry: the value, the version and the time to live of a key. A write takes a Precondition and a Ttl, and gives a
// WriteResult.
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <format>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>

#include <dht/detail/shared_buffer.h>
#include <dht/types.h>

namespace dht {

/// The upper limits of `NodeOptions::max_key_bytes` and `NodeOptions::max_value_bytes`.
inline constexpr std::size_t kMaxKeyBytes = 64 * 1024;
inline constexpr std::size_t kMaxValueBytes = 64 * 1024 * 1024;
inline constexpr std::size_t kDefaultMaxValueBytes = 1024 * 1024;

/// The types of `0`, `NULL` and `nullptr`. These convert to a std::string_view by reading address zero, so the
/// operations of a Table have deleted overloads for them. `compare_and_set`, steps and conditions have none, so the
/// compiler cannot refuse the mistake there. To store a number, use dht/typed_table.h.
template <typename T>
concept NotAString = std::integral<T> || std::same_as<T, std::nullptr_t>;

/// Owns the bytes of a value. Converts to std::string and std::string_view, and can be compared with text, formatted,
/// and written to a stream.
class Value {
 public:
  Value() = default;
  explicit Value(std::string bytes) noexcept : bytes_(std::move(bytes)) {}
  explicit Value(std::string_view bytes) : bytes_(bytes) {}
  explicit Value(const char* text) : bytes_(text) {}
  explicit Value(NotAString auto) = delete;

  /// A view is valid as long as the value exists and does not change. To keep the bytes, copy them into a std::string.
  std::string_view view() const& noexcept { return bytes_; }
  std::string_view view() && = delete;
  operator std::string_view() const noexcept { return bytes_; }
  operator std::string() const& { return bytes_; }
  operator std::string() && noexcept { return std::move(*this).release(); }
  std::size_t size() const noexcept { return bytes_.size(); }
  bool empty() const noexcept { return bytes_.empty(); }
  /// Moves the bytes out and leaves this value empty.
  std::string release() && noexcept { return std::exchange(bytes_, {}); }

  bool operator==(const Value&) const = default;
  friend bool operator==(const Value& value, std::string_view text) noexcept { return value.bytes_ == text; }
  friend std::ostream& operator<<(std::ostream& out, const Value& value) { return out << value.bytes_; }

 private:
  std::string bytes_;
};

/// An entry as a reader sees it.
struct Entry {
  Value value{};
  Version version = 0;
  /// The time that was left until the entry's end when the primary read the entry. Never below zero. Nullopt if the
  /// entry does not end.
  std::optional<std::chrono::milliseconds> ttl{};

  bool operator==(const Entry&) const = default;
};

/// Returns the entry's version, or zero if the key does not exist. `compare_and_set` and `wait_for_change` take it.
inline Version version_of(const std::optional<Entry>& entry) noexcept { return entry ? entry->version : 0; }

/// Says when an entry ends after a write. `.ttl = 30s` ends it after 30 seconds. By default an entry does not end.
class Ttl {
 public:
  enum class Kind : std::uint8_t {
    none,   ///< the entry does not end
    keep,   ///< the entry's end stays as it is; a new entry does not end
    after,  ///< the entry ends after `time()`
  };
  /// The longest time to live: about a hundred years.
  static constexpr std::chrono::milliseconds kLongest = std::chrono::hours(24 * 36525);

  constexpr Ttl() noexcept = default;
  /// Rounds `time` up to milliseconds. A write fails with Errc::invalid_argument if the time is not above zero, or is
  /// longer than `kLongest`.
  template <typename Rep, typename Period>
  constexpr Ttl(std::chrono::duration<Rep, Period> time) noexcept : kind_(Kind::after), time_(rounded_up(time)) {}
  static constexpr Ttl keep() noexcept {
    Ttl ttl;
    ttl.kind_ = Kind::keep;
    return ttl;
  }

  constexpr Kind kind() const noexcept { return kind_; }
  /// Zero unless `kind()` is `after`.
  constexpr std::chrono::milliseconds time() const noexcept { return time_; }
  constexpr bool is_valid() const noexcept {
    return kind_ != Kind::after || (time_ > std::chrono::milliseconds(0) && time_ <= kLongest);
  }
  constexpr bool operator==(const Ttl&) const = default;

 private:
  template <typename Rep, typename Period>
  static constexpr std::chrono::milliseconds rounded_up(std::chrono::duration<Rep, Period> time) noexcept {
    // Compare in floating point first, because a conversion of a very long time would overflow.
    const double about_ms = std::chrono::duration<double, std::milli>(time).count();
    if (!(about_ms <= static_cast<double>(kLongest.count()))) return kLongest + std::chrono::milliseconds(1);
    return about_ms <= 0 ? std::chrono::milliseconds(0) : std::chrono::ceil<std::chrono::milliseconds>(time);
  }

  Kind kind_ = Kind::none;
  std::chrono::milliseconds time_{0};
};

/// A condition for a write. It is checked in one atomic step with the write. If the condition does not hold, nothing is
/// written.
struct Precondition {
  enum class Kind : std::uint8_t {
    none,     ///< write in any case
    absent,   ///< the key must not exist
    present,  ///< the key must exist
    version,  ///< the key must exist with exactly `version`
    value,    ///< the key must exist with exactly `value`
  };
  Kind kind = Kind::none;
  Version version = 0;
  /// `equals` copies the bytes. A view that you set yourself must be valid during the call that takes the condition.
  std::string_view value{};
  detail::SharedBuffer buffer{};  ///< owns the bytes that `equals` has copied

  static Precondition absent() { return {.kind = Kind::absent}; }
  static Precondition present() { return {.kind = Kind::present}; }
  /// Zero means that the key must be absent, so `matches(version_of(entry))` holds while the entry is unchanged.
  static Precondition matches(Version version) {
    return {.kind = version == 0 ? Kind::absent : Kind::version, .version = version};
  }
  static Precondition equals(std::string_view value) {
    const detail::SharedBuffer copied = detail::SharedBuffer::copy_and_repoint({&value});
    return {.kind = Kind::value, .value = value, .buffer = copied};
  }
  /// True if the condition holds. `existing` is the version of the key's present entry, or zero if there is no entry.
  /// `present_value` is needed only for the kind `value`.
  bool holds(Version existing, std::string_view present_value = {}) const noexcept {
    switch (kind) {
      case Kind::none:
        return true;
      case Kind::absent:
        return existing == 0;
      case Kind::present:
        return existing != 0;
      case Kind::version:
        return existing != 0 && existing == version;
      case Kind::value:
        return existing != 0 && present_value == value;
    }
    return false;
  }
  constexpr bool operator==(const Precondition& other) const noexcept {
    return kind == other.kind && version == other.version && value == other.value;
  }
};

struct WriteResult {
  Version version = 0;   ///< after a put: the entry's new version; after an erase: zero
  bool existed = false;  ///< true if the key existed before the write

  bool operator==(const WriteResult&) const = default;
};

}  // namespace dht

template <>
struct std::formatter<dht::Value> : std::formatter<std::string_view> {};
