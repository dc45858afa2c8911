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

namespace dht::base {

/// True if no word of this edit of a collection is larger than a value, and no name larger than kLongestNameBytes.
bool has_fitting_words(std::string_view edit, std::size_t max_value_bytes);

struct TreeEditLimits {
  std::size_t flat_bytes = 0;      ///< the edit must not let the collection grow beyond this size
  std::size_t selected_bytes = 0;  ///< of the elements that it takes out by their ranks
};
struct TreeEditResult {
  EditResult edited{};         ///< without `value`
  bool erases_all = false;     ///< the tree is unchanged, and the caller must drop it
  bool exceeds_limit = false;  ///< `selected_bytes`; nothing was changed
};

/// Like `apply_edit`, but changes `tree`.
TreeEditResult edit_tree(std::string_view edit, CollectionTree& tree, TreeEditLimits limits);
/// Puts all elements, which must have the tree's type.
void put_all(const Collection& elements, CollectionTree& tree);

}  // namespace dht::base
