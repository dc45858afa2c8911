// elements_of: copies the elements of a collection into the types of dht/collections.h.
//
// Thread rule: a pure function.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <dht/collections.h>

#include "model/collection.h"

namespace dht::base {

/// `View` is Hash, Set or SortedSet, and must fit the type of `collection`.
template <typename View, typename Container = std::vector<typename View::Element>>
Container elements_of(const Collection& collection) {
  Container elements;
  for (const Element& element : collection) {
    if constexpr (View::kType == ValueType::hash) {
      elements.insert(elements.end(), Hash::Element(element.name, element.value));
    } else if constexpr (View::kType == ValueType::set) {
      elements.insert(elements.end(), std::string(element.name));
    } else {
      elements.emplace_back(element.name, decode_score(element.value));
    }
  }
  return elements;
}

}  // namespace dht::base
