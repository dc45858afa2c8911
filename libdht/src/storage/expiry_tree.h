// ExpiryTree: the records of a partition that expire, in the order of their ends.
//
// It is a treap (Seidel and Aragon, "Randomized search trees", 1996) whose links are inside the records. So a change
// needs no memory and cannot fail, and a partition whose entries do not expire pays 16 bytes.
//
// Thread rule: one call at a time, as for the partition that owns this object.
#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/record.h"

namespace dht::storage {

class ExpiryTree {
 public:
  static constexpr std::uint64_t kNever = ~std::uint64_t{0};

  /// When the first record ends; `kNever` if there is none.
  std::uint64_t first_ms() const noexcept { return first_ms_; }
  /// Adds a record, if it expires. It must stay at its address, and must not change, until `remove`.
  void add(Record& record, std::uint32_t& count) noexcept {
    if (record.expires_at_ms() == 0) return;
    ++count;
    root_ = inserted(root_, record);
    first_ms_ = std::min(first_ms_, record.expires_at_ms());
  }
  /// Removes a record, if it expires.
  void remove(Record& record, std::uint32_t& count) noexcept {
    if (record.expires_at_ms() == 0) return;
    --count;
    root_ = removed(root_, record);
    if (record.expires_at_ms() == first_ms_) first_ms_ = find_first_ms();
  }
  void clear() noexcept { *this = {}; }

  /// Calls `visit(record)` for the records that end at `up_to_ms` or earlier, in their order, until it returns false.
  template <typename Visit>
  void for_each_expired(std::uint64_t up_to_ms, Visit visit) const {
    visit_expired(root_, up_to_ms, visit);
  }

 private:
  struct Parts {
    Record* before = nullptr;
    Record* after = nullptr;
  };

  std::uint64_t find_first_ms() const noexcept;
  static std::uint64_t priority(const Record& record) noexcept;
  static bool is_before(const Record& one, const Record& other) noexcept;
  static Record* inserted(Record* tree, Record& record) noexcept;
  static Record* removed(Record* tree, const Record& record) noexcept;
  /// Splits the tree into the records before `record` and those after it.
  static Parts split(Record* tree, const Record& record) noexcept;
  /// Joins two trees. All records of `before` come before those of `after`.
  static Record* join(Record* before, Record* after) noexcept;

  template <typename Visit>
  static bool visit_expired(const Record* tree, std::uint64_t up_to_ms, Visit& visit) {
    if (tree == nullptr) return true;
    if (!visit_expired(tree->earlier(), up_to_ms, visit)) return false;
    if (tree->expires_at_ms() > up_to_ms || !visit(*tree)) return false;
    return visit_expired(tree->later(), up_to_ms, visit);
  }

  Record* root_ = nullptr;
  std::uint64_t first_ms_ = kNever;  ///< stored here, because a search for it would load many records
};

}  // namespace dht::storage
