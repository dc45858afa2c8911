// The edits of lists, streams and queues. They exist only for a CollectionTree, and a flat form is opened as its leaf.
//
// Thread rule: the functions keep no state.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "model/sequences/edit_kinds.h"
#include "model/tree/collection_tree.h"
#include "model/tree/tree_edit_result.h"

namespace dht::base {

/// Like `edit_tree`. The edit must be one for the type of the tree.
TreeEditResult edit_sequence(std::string_view edit, CollectionTree& tree, TreeEditLimits limits,
                             const EditContext& context);
/// Like `apply_edit`. The edit must be one of a sequence.
EditResult edit_flat_sequence(std::string_view edit, std::optional<std::string_view> value, std::size_t max_value_bytes,
                              const EditContext& context);

}  // namespace dht::base
