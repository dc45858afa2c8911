// The edits of named elements of a flat hash or set. Such an edit reads the value once, and writes it once.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "model/collection.h"
#include "model/edit.h"

namespace dht::base {

/// True if a value follows each name in the words of this kind.
bool takes_pairs(Edit::Kind kind) noexcept;

/// See `apply_edit`. `type` is that of the edit.
EditResult edit_named_elements(std::string_view edit, ValueType type, std::optional<std::string_view> value,
                               std::size_t max_value_bytes);

}  // namespace dht::base
