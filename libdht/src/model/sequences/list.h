// What the steps of a list move need. The edits of a list are in sequences/edit_kinds.h.
//
// A move is a pop, and a `ListEdit::push_popped` as the next step. A read and then a write would lose against each
// push.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <string_view>

#include <dht/transaction.h>

#include "model/sequences/edit_kinds.h"

namespace dht::base {

inline bool pushes_popped(const TransactionStep& step) noexcept {
  return step.action == TransactionStep::Action::edit && is_edit(step.value, ListEdit::push_popped);
}

/// The edit that replaces a `ListEdit::push_popped`. If nothing was popped, it is an empty kEditList, which takes any
/// type.
std::string push_of_popped(std::string_view edit, const StepResult& pop);

}  // namespace dht::base
