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

/// `View` is Hash, Set or SortedSet, and must fit the type of `items`.
template <typename View, typename Container = std::vector<typename View::Element>>
Container elements_of(std::string_view items) {
  Container elements;
  walk_items(items, View::kType, [&elements](const Element& element) {
    if constexpr (View::kType == ValueType::hash) {
      elements.insert(elements.end(), Hash::Element(element.name, element.value));
    } else if constexpr (View::kType == ValueType::set) {
      elements.insert(elements.end(), std::string(element.name));
    } else if (element.value.size() == kScoreBytes) {
      elements.emplace_back(element.name, decode_score(element.value));
    }
  });
  return elements;
}

}  // namespace dht::base
