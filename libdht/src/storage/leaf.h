// Leaf: a bottom node of the index, with a dense array of slots, sorted by tag.
//
// A slot has eight bytes: a pointer of 48 bits and a tag of 16 bits. The first bits of a key's position lead to the
// leaf, and the next 16 bits are the tag. Scans use the order of the tags, too. Tags are evenly spread, so a search can
// guess the index of a slot. The slot is about sqrt(size) / 2 steps from the guess, in one or two cache lines.
//
// Thread rule: one call at a time, as for the partition that owns this object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "storage/record.h"

namespace dht::storage {

/// Points to a record. The leaf owns the record.
class LeafSlot {
 public:
  LeafSlot(std::uint16_t tag, Record* record) noexcept;

  std::uint16_t tag() const noexcept { return static_cast<std::uint16_t>(bits_ >> kPointerBits); }
  Record* record() const noexcept { return reinterpret_cast<Record*>(bits_ & kPointerMask); }
  /// Replaces the record by another one of the same key, and returns the old one.
  Record::Owner exchange(Record::Owner record) noexcept;

 private:
  static constexpr unsigned kPointerBits = 48;
  static constexpr std::uint64_t kPointerMask = (std::uint64_t{1} << kPointerBits) - 1;

  std::uint64_t bits_;
};

class Leaf {
 public:
  struct Deleter {
    void operator()(Leaf* leaf) const noexcept;
  };
  /// Destroying a leaf destroys the records that it still holds.
  using Owner = std::unique_ptr<Leaf, Deleter>;

  /// The capacity that a new leaf for `size` slots gets. Up to 256 slots, it has fewer than 8 unused slots, since it
  /// can be copied quickly when it grows. A larger leaf, which could not be split, has about an eighth of its size
  /// unused.
  static std::uint32_t capacity_for(std::uint32_t size) noexcept;

  /// Makes an empty leaf. Returns null if there is no memory. `capacity` must not be zero.
  static Owner make(std::uint32_t capacity) noexcept;
  /// Moves the slots into a new leaf and leaves `leaf` empty. `capacity` must be at least `leaf.size()`. If there is no
  /// memory, returns null and does not change `leaf`.
  static Owner resized(Leaf& leaf, std::uint32_t capacity) noexcept;

  Leaf(const Leaf&) = delete;
  Leaf& operator=(const Leaf&) = delete;

  std::uint32_t size() const noexcept { return size_; }
  std::uint32_t capacity() const noexcept { return capacity_; }
  bool full() const noexcept { return size_ == capacity_; }
  /// The memory of the leaf, without the memory of its records.
  std::size_t memory_bytes() const noexcept;
  std::span<LeafSlot> slots() noexcept { return {reinterpret_cast<LeafSlot*>(this + 1), size_}; }
  std::span<const LeafSlot> slots() const noexcept { return {reinterpret_cast<const LeafSlot*>(this + 1), size_}; }

  /// The slot at which the search for `tag` begins.
  const LeafSlot* guess(std::uint16_t tag) const noexcept { return slots().data() + guessed_index(tag); }
  /// Index of the first slot whose tag is not less than `tag`, or `size()`.
  std::uint32_t lower_bound(std::uint16_t tag) const noexcept;
  /// Inserts `slot` before `index`. The tags must stay in order, and the leaf must not be full.
  void insert(std::uint32_t index, LeafSlot slot) noexcept;
  /// Inserts `slot` after all slots whose tag is not greater. Fast if slots come nearly in order of their tags. The
  /// leaf must not be full.
  void append(LeafSlot slot) noexcept;
  /// Removes the slot and returns its record.
  Record::Owner remove(std::uint32_t index) noexcept;
  /// Removes all slots, but keeps their records, which another leaf owns now.
  void disown() noexcept { size_ = 0; }

 private:
  explicit Leaf(std::uint32_t capacity) noexcept : capacity_(capacity) {}
  static std::size_t block_size(std::uint32_t capacity) noexcept;
  /// The index at which `tag` is likely to be.
  std::uint32_t guessed_index(std::uint16_t tag) const noexcept {
    return static_cast<std::uint32_t>((std::uint64_t{tag} * size_) >> 16);
  }

  std::uint32_t size_ = 0;
  std::uint32_t capacity_;
};

}  // namespace dht::storage
