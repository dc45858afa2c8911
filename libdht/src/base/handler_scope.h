// HandlerScope: marks a thread while it runs handlers of a table. Two rules use this mark:
//
// - A blocking call fails inside a scope, because the waiting thread may be the one that must deliver the answer.
// - At most 32 answers are nested. A handler may begin an operation that is answered at once, and a long chain of such
//   handlers would overflow the stack.
//
// Thread rule: each thread has its own scopes.
#pragma once

#include <cstdint>
#include <system_error>
#include <utility>

#include <dht/function.h>

namespace dht::base {

class HandlerScope {
 public:
  HandlerScope() noexcept { ++depth_; }
  ~HandlerScope() { --depth_; }
  HandlerScope(const HandlerScope&) = delete;
  HandlerScope& operator=(const HandlerScope&) = delete;

  static bool is_inside() noexcept { return depth_ > 0; }
  /// True inside 32 nested scopes. The next answer must then be given outside of them.
  static bool must_defer_answer() noexcept { return depth_ >= kMostNested; }

  /// Calls `answer` at once. Inside 32 nested calls of `give`, calls it after the innermost answer has returned. Use it
  /// for answers that cannot wait for a scheduler.
  static void give(Function<void()> answer);

 private:
  /// 32 levels of a few kilobytes each fit into the smallest usual stack.
  static constexpr unsigned kMostNested = 32;

  static inline constinit thread_local unsigned depth_ = 0;
};

/// Answers an operation that has not begun with `error` and an empty result. Returns 0, the id of no operation.
template <typename... Result>
std::uint64_t refuse(std::error_code error, Function<void(std::error_code, Result...)> handler) {
  HandlerScope::give([error, handler = std::move(handler)]() mutable { handler(error, Result{}...); });
  return 0;
}

}  // namespace dht::base
