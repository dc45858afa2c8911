#include "base/handler_scope.h"

#include <list>
#include <memory>
#include <utility>

namespace dht::base {

void HandlerScope::give(Function<void()> answer) {
  // The queue is on the stack, because a global table ends after the objects of the main thread.
  struct Nesting {
    unsigned depth = 0;
    std::list<Function<void()>> deferred{};
  };
  static constinit thread_local Nesting* innermost = nullptr;
  if (innermost != nullptr && innermost->depth == kMostNested) return innermost->deferred.push_back(std::move(answer));
  const HandlerScope scope;
  Nesting nesting{.depth = innermost != nullptr ? innermost->depth + 1 : 1};
  const auto restore = [outer = innermost](Nesting* /*ended*/) { innermost = outer; };
  const std::unique_ptr<Nesting, decltype(restore)> entered(innermost = &nesting, restore);
  std::exchange(answer, nullptr)();
  for (; !nesting.deferred.empty(); nesting.deferred.pop_front())
    nesting.deferred.front()();
}

}  // namespace dht::base
