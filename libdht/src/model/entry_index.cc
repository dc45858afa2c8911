#include "model/entry_index.h"

#include <utility>

#include "model/indexed_edit.h"
#include "model/indexed_query.h"

namespace dht::base {
namespace {

/// A step on the stored form of a sorted set costs more than others, because it checks the order.
unsigned plain_steps_before_index(const Value& value) noexcept {
  return value.view().starts_with(kSortedSetMark) ? 1 : 4;
}

}  // namespace

bool EntryIndex::needs_stored_form(const TransactionStep& step) {
  using Action = TransactionStep::Action;
  if (has_indexed_query(step)) return false;
  return step.returns != TransactionStep::Returns::nothing || step.condition.kind == Precondition::Kind::value ||
         (step.action != Action::edit && step.action != Action::expire && step.action != Action::read);
}

void EntryIndex::prepare(const TransactionStep& step, Value& value) {
  if (!is_open() && value.size() < kLeastValueBytes) return;
  if (needs_stored_form(step)) return close(value);
  const bool is_edit = step.action == TransactionStep::Action::edit;
  if (is_edit && !indexed_type_for(step.value)) return close(value);
  if (is_open() || (!is_edit && !has_indexed_query(step))) return;
  if (++plain_steps_ > plain_steps_before_index(value)) collection_ = IndexedCollection::take(value);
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
  if (collection_) value = Value(collection_->encode());
  collection_.reset();
  plain_steps_ = 0;
}

}  // namespace dht::base
