// Changes: an immutable list of changes to entries. It is stored as the bytes that are sent, and the streams and the
// history of a partition share these bytes.
//
// Thread rule: immutable; copies may be used on different threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/storage.h>

#include "codec/fixed.h"

namespace dht::wire {

/// A change that owns its key and value.
struct Change {
  StorageChange::Kind kind = StorageChange::Kind::put;
  std::string key{};
  std::string value{};
  Version version = 0;
  ClusterId copy_of{};
  std::uint64_t expires_at_ms = 0;

  bool operator==(const Change&) const = default;
};

inline StorageChange view_of(const Change& change) noexcept {
  return {change.kind, change.key, change.value, change.version, change.copy_of, change.expires_at_ms};
}
inline Change owned(const StorageChange& change) {
  return {change.kind,    std::string(change.key), std::string(change.value),
          change.version, change.copy_of,          change.expires_at_ms};
}

/// The id and the result of the write that has made a change (replica/write_records.h). Empty if the change never had
/// a record, and nullopt if a record may have been lost.
using WriteRecord = std::optional<std::string_view>;

class Changes {
 public:
  Changes() noexcept = default;
  explicit Changes(std::span<const StorageChange> changes, std::string_view record = {});
  Changes(const std::vector<Change>& changes);
  Changes(std::initializer_list<Change> changes) : Changes(std::vector<Change>(changes)) {}
  Changes(const Changes& other) noexcept;
  Changes(Changes&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  Changes& operator=(Changes other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }
  ~Changes() {
    if (block_ != nullptr) release();
  }

  /// Reads the bytes of `encoded()`. If they are malformed, the reader fails and the result is empty.
  static Changes read(FixedReader& in, const WriteRecord& record = std::nullopt);

  /// A hint: the list will soon be used or dropped. Loads its first bytes into the processor's cache.
  void fetch_ahead() const noexcept { __builtin_prefetch(block_, 1); }
  bool empty() const noexcept { return block_ == nullptr; }
  std::size_t size() const noexcept;
  /// Returns the bytes that are sent: the number of changes, then each change.
  std::string_view encoded() const noexcept;
  /// Not a part of `encoded()`, but in the same block of memory.
  WriteRecord record() const noexcept {
    if (block_ == nullptr) return std::string_view();
    if (block_->record_size == Block::kLost) return std::nullopt;
    return std::string_view(block_->bytes() + block_->size, block_->record_size);
  }
  bool operator==(const Changes& other) const noexcept { return encoded() == other.encoded(); }

  /// Reads the changes one after the other. Each StorageChange is a view of this list's bytes.
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = StorageChange;
    using difference_type = std::ptrdiff_t;
    using pointer = const StorageChange*;
    using reference = const StorageChange&;

    Iterator() noexcept : rest_(std::string_view{}) {}
    Iterator(FixedReader rest, std::size_t left) noexcept : rest_(rest), left_(left) { read(); }
    const StorageChange& operator*() const noexcept { return change_; }
    const StorageChange* operator->() const noexcept { return &change_; }
    Iterator& operator++() noexcept {
      --left_;
      read();
      return *this;
    }
    bool operator==(const Iterator& other) const noexcept { return left_ == other.left_; }

   private:
    void read() noexcept;

    FixedReader rest_;
    std::size_t left_ = 0;
    StorageChange change_{};
  };
  Iterator begin() const noexcept;
  Iterator end() const noexcept { return {}; }
  StorageChange front() const noexcept { return *begin(); }

 private:
  /// The head of a block of memory. The encoded changes and the record follow directly after it.
  struct Block {
    static constexpr std::uint32_t kLost = UINT32_MAX;

    std::atomic<std::uint32_t> owners{1};
    std::uint32_t count;
    std::uint32_t size;
    std::uint32_t record_size;

    char* bytes() noexcept { return reinterpret_cast<char*>(this + 1); }
  };

  static Block* make_block(std::size_t count, std::size_t bytes, const WriteRecord& record);
  explicit Changes(Block* block) noexcept : block_(block) {}
  void release() noexcept;

  Block* block_ = nullptr;  ///< null if the list is empty
};

// The encoding of a single change.

/// The encoded size of a change with an empty key and an empty value. It serves to refuse a wrong number of changes
/// before memory is reserved.
inline constexpr std::size_t kLeastChangeBytes = 25;

/// The first byte of a change is its kind. With this bit, the time at which the entry ends follows after `copy_of`.
inline constexpr std::uint8_t kExpiresBit = 2;
/// With this bit, the change's events follow after its value. It needs kSharedKeysProtocol.
inline constexpr std::uint8_t kEventsBit = 4;

template <typename Out>
void put(Out& out, const StorageChange& change) {
  const bool expires = change.expires_at_ms != 0;
  const bool has_events = !change.events.empty();
  out.put(static_cast<std::uint8_t>(static_cast<std::uint8_t>(change.kind) | (expires ? kExpiresBit : 0) |
                                    (has_events ? kEventsBit : 0)));
  out.put(change.version);
  out.put(change.copy_of.value);
  if (expires) out.put(change.expires_at_ms);
  out.put_bytes(change.key);
  out.put_bytes(change.value);
  if (has_events) out.put_bytes(change.events);
}
/// Reads one change. The result is a view of the bytes of `in`.
inline StorageChange get_change(FixedReader& in) noexcept {
  StorageChange change;
  const auto bits = in.get<std::uint8_t>();
  const auto first = static_cast<std::uint8_t>(bits & ~kEventsBit);
  const bool expires = first == kExpiresBit;  // only a put has this bit
  if (!expires && first > static_cast<std::uint8_t>(StorageChange::Kind::erase)) in.fail();
  change.kind = expires ? StorageChange::Kind::put : static_cast<StorageChange::Kind>(first);
  change.version = in.get<std::uint64_t>();
  change.copy_of.value = in.get<std::uint64_t>();
  if (expires) change.expires_at_ms = in.get<std::uint64_t>();
  change.key = in.get_bytes();
  change.value = in.get_bytes();
  if (bits != first) change.events = in.get_bytes();
  return change;
}
/// Reads the number of changes that follow. If too few bytes are left for so many changes, returns zero, and the reader
/// has failed.
inline std::uint32_t get_change_count(FixedReader& in) noexcept { return get_count(in, kLeastChangeBytes); }

}  // namespace dht::wire
