// Edits (model/edit.h) of a CollectionTree. An edit of named elements runs `apply_edit` on a flat form of only these
// elements, so its rules exist once.
//
// Thread rule: the functions keep no state.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "model/edit.h"
#include "model/tree/collection_tree.h"
#include "model/tree/tree_edit_result.h"

namespace dht::base {

/// True if no word of this edit of a collection is larger than a value, and no name larger than kLongestNameBytes.
bool has_fitting_words(std::string_view edit, std::size_t max_value_bytes);

/// Like `apply_edit`, but changes `tree`.
TreeEditResult edit_tree(std::string_view edit, CollectionTree& tree, TreeEditLimits limits,
                         const EditContext& context = {});
/// Puts all elements, which must have the tree's type. A list gets them at its tail.
void put_all(const Collection& elements, CollectionTree& tree);

}  // namespace dht::base
