// DHT_ASSERT: checks an invariant that keeps data safe, in every build. A node with a broken invariant must stop, since
// it could answer wrongly.
#pragma once

namespace dht::base {

/// Prints the broken condition and aborts.
[[noreturn]] void assertion_failed(const char* condition, const char* file, int line) noexcept;

/// Prints the rule that the program has broken, and aborts.
[[noreturn]] void rule_broken(const char* rule) noexcept;

}  // namespace dht::base

#define DHT_ASSERT(condition) \
  (static_cast<bool>(condition) ? void(0) : ::dht::base::assertion_failed(#condition, __FILE__, __LINE__))
