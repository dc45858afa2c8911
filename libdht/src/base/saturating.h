// Arithmetic that does not wrap around.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

namespace dht {

constexpr std::uint64_t saturating_sub(std::uint64_t from, std::uint64_t amount) noexcept {
  return from > amount ? from - amount : 0;
}

}  // namespace dht
