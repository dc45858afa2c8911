// Index: finds the records of one partition, and scans them in the order of their positions.
//
// A position is the key's place in the scan order (`scan_position`), a 64-bit hash. The index is a trie over positions,
// four bits per level: a branch has 16 children, and at the bottom are leaves of up to 256 slots. If a leaf has 256
// slots and another record comes, the leaf becomes a branch with up to 16 leaves. A branch becomes a leaf again when at
// most 128 records are left below it.
//
// The reasons against a hash table that doubles its size:
// - Order. Records are in position order at any size, so a scan's cursor is the next position. If the index grows or
//   shrinks during a scan, the scan neither misses an entry nor shows one twice.
// - No long pause. One operation splits at most one leaf on each level. If hashes are evenly spread, it splits only one
//   leaf: 256 positions, 17 small allocations. This cost does not grow with the partition.
// - Memory. Leaves are dense and sized in steps of 8 slots. So a record costs a slot of 8 bytes, and about 1 to 3 bytes
//   for spare slots, leaf headers and branches. An empty index is one null pointer. Up to 256 entries are one leaf.
// - Depth. It grows with the logarithm to base 16: a search in 10 million records passes only four branches.
//
// Records with equal tags are sorted by position, and then by key. So the order of a scan does not depend on the order
// of insertion, which the digests of two copies rely on.
//
// Attackers cannot choose keys that make the index deep, because the hash has a random seed. If positions collide
// anyway, the deepest leaves grow past 256 slots and get slower.
//
// Thread rule: one call at a time, as for the partition that owns this object.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include <dht/function.h>
#include <dht/storage.h>

#include "storage/key_hash.h"
#include "storage/leaf.h"
#include "storage/record.h"

namespace dht::storage {

struct TrieBranch;

/// A pointer of eight bytes that owns a leaf, a branch or nothing.
class TrieNode {
 public:
  TrieNode() = default;
  explicit TrieNode(Leaf::Owner leaf) noexcept;
  explicit TrieNode(std::unique_ptr<TrieBranch> branch) noexcept;
  TrieNode(TrieNode&& other) noexcept;
  TrieNode& operator=(TrieNode&& other) noexcept;
  ~TrieNode();

  /// `leaf()` and `branch()` return null if the node is something else.
  Leaf* leaf() const noexcept { return (bits_ & kBranchBit) == 0 ? reinterpret_cast<Leaf*>(bits_) : nullptr; }
  TrieBranch* branch() const noexcept {
    return (bits_ & kBranchBit) != 0 ? reinterpret_cast<TrieBranch*>(bits_ & ~kBranchBit) : nullptr;
  }

 private:
  static constexpr std::uintptr_t kBranchBit = 1;
  std::uintptr_t bits_ = 0;
};

class Index {
 public:
  using Position = std::uint64_t;

  /// A leaf with this many slots is split before the next insert.
  static constexpr std::uint32_t kMaxLeaf = 256;
  /// A branch with this many records becomes a leaf. This is half of `kMaxLeaf`, so that a few added and erased keys do
  /// not cause a split and a merge each time.
  static constexpr std::uint32_t kMergeAt = 128;

  /// `hash` must outlive the index.
  explicit Index(const PositionHash& hash) noexcept : hash_(&hash) {}

  Position position_of(std::string_view key) const noexcept { return (*hash_)(key); }
  Position position_of(const Record& record) const noexcept;
  /// Memory of the index and its records, as the allocator counts it.
  std::uint64_t memory_bytes() const noexcept { return memory_bytes_; }

  /// The key's slot, or null. The pointer is valid until the next `insert` or `erase`.
  LeafSlot* find(Position position, std::string_view key) const noexcept;
  /// Loads into the caches what `find` will read: a branch, the leaf, its slot, the record. Each step reads what the
  /// step before has loaded. See PartitionStorage::expect.
  void expect(PartitionStorage::ExpectedKey& expected, unsigned step) const noexcept;
  /// Adds a record with a new key. Throws std::bad_alloc; the index then has the same records as before.
  void insert(Position position, Record::Owner record);
  /// Removes and returns the record; null if there is none. Frees memory if much of it is unused.
  Record::Owner erase(Position position, std::string_view key) noexcept;
  /// Replaces the record in a slot from `find` by another one of the same key, and returns the old one. The new record
  /// keeps the mark of reads.
  Record::Owner exchange(LeafSlot& slot, Record::Owner record) noexcept;
  void clear() noexcept;

  /// Visits records from position `from` on, in the order of positions. If `visit` returns false, visits the remaining
  /// records with the same tag, then stops. Returns the next position, or `kScanEnd` at the end. `visit` may throw, but
  /// must not change the index.
  ScanCursor scan(ScanCursor from, Function<bool(const Record&)>& visit) const;

 private:
  static constexpr unsigned kLevelBits = 4;
  /// The deepest level. It has only leaves: 16 bits of the position are left, and these are the tags.
  static constexpr unsigned kMaxLevel = (64 - 16) / kLevelBits;
  static constexpr std::uint16_t kLastTag = 0xffff;

  struct Path {
    std::array<TrieBranch*, kMaxLevel> branches;
    unsigned size = 0;
  };

  static std::size_t child_of(Position position, unsigned level) noexcept;
  static std::uint16_t tag_of(Position position, unsigned level) noexcept;
  static std::uint32_t search(const Leaf& leaf, unsigned level, Position position, std::string_view key) noexcept;
  static std::size_t memory_of(const TrieNode& node) noexcept;
  static void gather(const TrieNode& node, std::uint64_t prefix, unsigned depth, Leaf& into) noexcept;

  static ScanCursor after_tag(ScanCursor from, unsigned level, std::uint16_t tag) noexcept;

  /// True if a scan shows `record` before the record with this position and key.
  bool is_before(const Record& record, Position position, std::string_view key) const noexcept;

  /// Replaces `node` by `by` and updates `memory_bytes_`. Every change of the trie's shape must use this function.
  void replace(TrieNode& node, TrieNode by) noexcept;
  void grow(TrieNode& node);
  void shrink(TrieNode& node) noexcept;
  void merge(TrieNode& node) noexcept;
  void split(TrieNode& node, unsigned level);
  ScanCursor scan_leaf(const Leaf& leaf, unsigned level, ScanCursor from, Function<bool(const Record&)>& visit,
                       bool& more) const;

  TrieNode root_;
  const PositionHash* hash_;
  std::uint64_t memory_bytes_ = 0;
};

struct TrieBranch {
  static constexpr std::size_t kFanout = 16;

  std::uint64_t size = 0;  ///< records in all children together
  std::array<TrieNode, kFanout> children;
};

}  // namespace dht::storage
