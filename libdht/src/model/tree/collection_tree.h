// CollectionTree: a collection in a Tree. A hash or set is ordered by the CRC32C of its names, which has no seed, so
// that all copies of an entry agree. A sorted set has such an item for each member, and then a second one, which is
// ordered by score and name. The names of a sequence are the keys of the tree.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "model/sorted_set.h"
#include "model/tree/head.h"
#include "model/tree/paging.h"
#include "model/tree/tree.h"

namespace dht::base {

class CollectionTree {
 public:
  /// Gets the name and the value of an element. Returns false to end the visit.
  using Visitor = Tree::Visitor;

  // `source` must outlive the object.
  CollectionTree(const Head& head, PageSizes sizes, PageSource& source);
  /// Of two equal names it keeps the first. The tree has no id yet.
  CollectionTree(const Collection& flat, PageSizes sizes, PageSource& source);

  ValueType type() const noexcept { return head_.type; }
  std::size_t size() const noexcept { return head_.size; }
  /// The size without the bookkeeping.
  std::size_t length() const noexcept { return head_.size - head_.bookkeeping; }
  std::size_t flat_bytes() const noexcept { return head_.flat_bytes; }
  /// Its root refers to this object, until the next change.
  Head head() const noexcept;
  const Tree& tree() const noexcept { return tree_; }
  /// See Tree. Also true if the items contradict the head, or each other.
  bool has_gap() const noexcept { return is_unsound_ || tree_.has_gap(); }
  void set_id(TreeId id) noexcept { head_.id = id; }
  void set_incomplete(bool is_incomplete) noexcept { head_.is_incomplete = is_incomplete; }

  /// The value of the element. The view is valid until the next change.
  std::optional<std::string_view> find(std::string_view name);
  /// Visits elements in the order of the flat form.
  void visit(RankRange ranks, Visitor visitor);
  /// The ranks must ascend.
  void visit(std::span<const std::size_t> ranks, Visitor visitor);
  /// The number of elements whose names have a lower CRC32C.
  std::size_t rank_of_checksum(std::uint32_t checksum);
  /// These views are valid until the next change.
  void visit_by_checksum(RankRange ranks, Visitor visitor);
  /// Empty if there is no element.
  std::string flat_form();

  // Only for a sorted set.
  /// The number of members before this score and name.
  std::size_t rank_of(double score, std::string_view name);

  // `before` is the present value of the element. No view may refer to this object.
  void put(std::string_view name, std::string_view value, std::optional<std::string_view> before);
  void erase(std::string_view name, std::string_view before);
  /// Like `put`, but finds the present value itself.
  void store(std::string_view name, std::string_view value);

  // Only for a sequence.
  /// The number of lower names.
  std::size_t rank_of(std::string_view name) { return std::min(tree_.rank_of(name), head_.size); }
  RankRange ranks_with_prefix(std::string_view prefix);
  /// Inserts an element into a list.
  void insert(std::size_t rank, std::string_view value);
  void erase(RankRange ranks);

 private:
  std::uint64_t first_rank() const noexcept;
  void count_added(std::string_view name, std::string_view value) noexcept;
  void count_erased(std::string_view name, std::string_view value) noexcept;

  Head head_;  ///< without its root
  Tree tree_;
  bool is_unsound_ = false;
};

/// The flat form of a stored collection. Nullopt if a page is missing or unsound.
std::optional<std::string> read_flat_form(std::string_view key, const Head& head, Version version, PageStore& store);

}  // namespace dht::base
