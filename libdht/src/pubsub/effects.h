// Effects: the handlers that a step under a lock has made due. Declare it before the lock, so that its destructor calls
// them after the unlock.
//
// Thread rule: one thread.
#pragma once

#include <utility>
#include <vector>

#include <dht/function.h>

#include "base/handler_scope.h"

namespace dht::pubsub {

class Effects {
 public:
  Effects() = default;
  Effects(const Effects&) = delete;
  Effects& operator=(const Effects&) = delete;
  ~Effects() {
    for (Function<void()>& call : calls_)
      base::HandlerScope::give(std::move(call));
  }

  template <typename Handler, typename... Results>
  void call(Handler handler, Results... results) {
    calls_.emplace_back(
        [handler = std::move(handler), ... results = std::move(results)]() mutable { handler(std::move(results)...); });
  }

 private:
  std::vector<Function<void()>> calls_;
};

}  // namespace dht::pubsub
