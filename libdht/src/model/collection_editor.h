// CollectionEditor: carries out several edits of named elements on one hash or set. It reads the value once, to find
// all names of these edits, and writes it once. In between, an edit costs only its own size.
//
// Thread rule: use an object from one thread at a time. It borrows the value and the edits.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/name_index.h"
#include "model/collection.h"
#include "model/edit.h"

namespace dht::base {

/// True if a value follows each name in the words of this kind.
bool takes_pairs(Edit::Kind kind) noexcept;

class CollectionEditor {
 public:
  /// The type that the edit works on, or nullopt if an editor does not take it.
  static std::optional<ValueType> type_for(std::string_view edit) noexcept;

  /// All `edits` must have the same `type_for`. `apply` takes these edits, and no others.
  CollectionEditor(std::optional<std::string_view> value, std::span<const std::string_view> edits);

  /// False if the value has another type. Then call no other method.
  bool has_right_type() const noexcept { return has_right_type_; }
  /// Like `apply_edit`, but leaves `EditResult::value` empty. A failed edit changes nothing.
  EditResult apply(std::string_view edit, std::size_t max_value_bytes);
  bool is_changed() const noexcept { return is_changed_; }
  /// The size of the result of `value`; zero if there is no element.
  std::size_t value_bytes() const noexcept { return item_bytes_ == 0 ? 0 : item_bytes_ + kCollectionOverheadBytes; }
  /// Returns nullopt if there is no element.
  std::optional<std::string> value() const;

 private:
  /// An element that an edit names.
  struct Slot {
    std::optional<std::string_view> value{};  ///< nullopt while the collection lacks the element
    std::size_t bytes = 0;                    ///< of its items
    std::size_t rank = 0;                     ///< orders the elements that are present
    bool is_changed = false;
  };
  /// The items of a named element in the original value.
  struct Original {
    std::string_view items;
    std::size_t slot = 0;
  };

  void note_original(Element element);
  EditResult carry_out(Edit::Kind kind, std::span<const Element> named);
  EditResult add_to_field(Edit::Kind kind, const Element& field);
  EditResult find(std::span<const Element> named) const;
  std::size_t slot_of(std::string_view name) const noexcept { return index_.find(name).value_or(0); }
  void set(std::size_t slot, std::optional<std::string_view> value);
  /// Adds the elements of these slots, in the order of the collection.
  void write(std::vector<std::size_t> slots, CollectionWriter& out) const;

  const ValueType type_;
  NameIndex index_;
  std::vector<Slot> slots_;  ///< by the numbers of `index_`
  std::string_view items_;
  std::vector<Original> originals_;  ///< the slot of number i has the rank i + 1
  std::size_t last_rank_ = 0;
  std::size_t item_bytes_ = 0;
  std::vector<std::pair<std::size_t, Slot>> undo_;  ///< for the present edit
  std::optional<std::deque<std::string>> sums_;     ///< the values that edits have computed
  bool has_right_type_ = true;
  bool is_changed_ = false;
};

}  // namespace dht::base
