// put_little_endian, get_little_endian: write and read unsigned integers as little-endian bytes, at any alignment.
//
// Thread rule: pure functions.
#pragma once

#include <bit>
#include <concepts>
#include <cstring>

namespace dht::wire {

static_assert(std::endian::native == std::endian::little, "the codec copies integers as they lie in memory");

template <std::unsigned_integral Int>
void put_little_endian(char* to, Int value) noexcept {
  std::memcpy(to, &value, sizeof value);
}

template <std::unsigned_integral Int>
Int get_little_endian(const char* from) noexcept {
  Int value = 0;
  std::memcpy(&value, from, sizeof value);
  return value;
}

}  // namespace dht::wire
