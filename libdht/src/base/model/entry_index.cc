#include "base/model/entry_index.h"

#include <utility>

#include "base/model/indexed_edit.h"

namespace dht::base {
namespace {

/// A plain edit of a sorted set costs more than others, because it checks the order.
unsigned plain_edits_before_index(ValueType type) noexcept { return type == ValueType::sorted_set ? 1 : 4; }

}  // namespace

bool EntryIndex::needs_stored_form(const TransactionStep& step) noexcept {
  using Action = TransactionStep::Action;
  return step.returns != TransactionStep::Returns::nothing || step.condition.kind == Precondition::Kind::value ||
         (step.action != Action::edit && step.action != Action::expire && step.action != Action::read);
}

void EntryIndex::prepare(const TransactionStep& step, Value& value) {
  if (!is_open() && value.size() < kLeastValueBytes) return;
  if (needs_stored_form(step)) return close(value);
  if (step.action != TransactionStep::Action::edit) return;
  const std::optional<ValueType> type = indexed_type_for(step.value);
  if (!type) return close(value);
  if (!is_open() && ++plain_edits_ > plain_edits_before_index(*type))
    collection_ = IndexedCollection::take(value, *type);
}

EditResult EntryIndex::apply(std::string_view edit, Value& value, std::size_t max_value_bytes) {
  if (collection_) {
    if (std::optional<EditResult> result = apply_indexed_edit(edit, *collection_, max_value_bytes)) {
      if (result->is_change) collection_->size() == 0 ? collection_.reset() : collection_->compact();
      return *std::move(result);
    }
    close(value);
  }
  return apply_edit(edit, value.view(), max_value_bytes);
}

void EntryIndex::close(Value& value) {
  if (collection_) value = Value(collection_->encode({0, collection_->size()}).value_or(""));
  collection_.reset();
  plain_edits_ = 0;
}

}  // namespace dht::base
