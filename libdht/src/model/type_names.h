// The names of the types of values, as in a summary.
//
// Thread rule: a pure function.
#pragma once

#include <array>
#include <string_view>
#include <utility>

#include <dht/collections.h>

namespace dht::base {

constexpr std::string_view name_of_type(ValueType type) noexcept {
  constexpr auto kNames =
      std::to_array<std::string_view>({"string", "hash", "set", "sorted_set", "list", "stream", "queue"});
  return kNames[std::to_underlying(type)];
}

}  // namespace dht::base
