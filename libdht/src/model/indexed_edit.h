// Edits (model/edit.h) of an IndexedCollection. An edit of named elements runs `apply_edit` on a collection of
// only these elements, so its rules exist once.
//
// Thread rule: the functions keep no state.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "model/edit.h"
#include "model/indexed_collection.h"

namespace dht::base {

/// The type that the edit works on, or nullopt if an index does not make the edit faster.
std::optional<ValueType> indexed_type_for(std::string_view edit) noexcept;

/// How much less than the whole value an indexed edit counts for kMaxEditedBytes.
std::size_t bytes_saved_by_index(std::string_view edit, const IndexedCollection& collection) noexcept;

/// Like `apply_edit`, but changes `collection` and leaves `EditResult::value` empty. Returns nullopt, and changes
/// nothing, if the edit must run on the stored form.
std::optional<EditResult> apply_indexed_edit(std::string_view edit, IndexedCollection& collection,
                                             std::size_t max_value_bytes);

}  // namespace dht::base
