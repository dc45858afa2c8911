// The limits and the result of an edit of a CollectionTree.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>

#include "model/edit.h"

namespace dht::base {

struct TreeEditLimits {
  std::size_t flat_bytes = 0;      ///< the edit must not let the collection grow beyond this size
  std::size_t selected_bytes = 0;  ///< of the elements that it takes out by their ranks
};

struct TreeEditResult {
  EditResult edited{};         ///< without `value`
  bool erases_all = false;     ///< the tree is unchanged, and the caller must drop it
  bool exceeds_limit = false;  ///< `selected_bytes`; the caller must store no change
};

}  // namespace dht::base
