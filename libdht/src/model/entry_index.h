// EntryIndex: keeps the collection of one entry decoded between the steps of a script or transaction. While the index
// is open, it has the entry's contents, and the entry's value is empty. Pass the same entry's value to each call.
// A call that throws keeps the contents.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include <dht/transaction.h>

#include "model/edit.h"
#include "model/indexed_collection.h"

namespace dht::base {

class EntryIndex {
 public:
  /// A smaller value is edited faster in its stored form.
  static constexpr std::size_t kLeastValueBytes = 1024;

  /// True if the index must be closed before this step.
  static bool needs_stored_form(const TransactionStep& step);

  bool is_open() const noexcept { return collection_.has_value(); }
  /// The index must be open.
  const IndexedCollection& collection() const { return collection_.value(); }
  // See IndexedCollection. Both are zero while the index is closed.
  std::size_t value_bytes() const noexcept { return collection_ ? collection_->value_bytes() : 0; }
  std::size_t overhead_bytes() const noexcept { return collection_ ? collection_->overhead_bytes() : 0; }

  /// Opens the index once the steps in a row have cost about as much as decoding, or closes it if the step needs that.
  void prepare(const TransactionStep& step, Value& value);
  /// Like `apply_edit`. If the index is open afterwards, it has the change, and `EditResult::value` is empty.
  EditResult apply(std::string_view edit, Value& value, std::size_t max_value_bytes);
  /// Gives `value` its stored form back.
  void close(Value& value);

 private:
  std::optional<IndexedCollection> collection_;
  unsigned plain_steps_ = 0;  ///< edits and queries in a row that an open index could have taken
};

}  // namespace dht::base
