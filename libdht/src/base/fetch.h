// fetch: asks the processor to load memory into its caches before the memory is used. This is only a hint: any address
// is allowed, and null does nothing.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <utility>

namespace dht::base {

inline constexpr std::size_t kCacheLine = 64;

inline void fetch(const void* memory, std::size_t size) noexcept {
  if (memory == nullptr) return;
  for (std::size_t at = 0; at < size; at += kCacheLine)
    __builtin_prefetch(static_cast<const char*>(memory) + at, 1);
}

template <std::size_t... Lines>
[[gnu::always_inline]] inline void fetch_lines(const void* memory, std::index_sequence<Lines...> /*lines*/) noexcept {
  (__builtin_prefetch(static_cast<const char*>(memory) + Lines * kCacheLine, 1), ...);
}

/// Always inline, because g++ may remove the call of a function that only prefetches.
template <typename Object>
[[gnu::always_inline]] inline void fetch_object(const Object& object) noexcept {
  fetch_lines(&object, std::make_index_sequence<(sizeof object + kCacheLine - 1) / kCacheLine>());
}

}  // namespace dht::base
