// WakeBatch: while one exists, the tasks that its thread gives to a Poller wake no loop. A loop that woke for the first
// of many tasks would send its messages one by one.
//
// Thread rule: an object stays on its thread, and must not exist while that thread waits for a loop.
#pragma once

#include <vector>

#include <dht/function.h>

namespace dht::base {

class WakeBatch {
 public:
  WakeBatch() noexcept;
  ~WakeBatch();
  WakeBatch(const WakeBatch&) = delete;
  WakeBatch& operator=(const WakeBatch&) = delete;

  /// Calls `wake` at the end of this thread's batch, or at once if there is none. It must own what it uses.
  static void add(Function<void()> wake);

 private:
  WakeBatch* const outer_;
  std::vector<Function<void()>> wakes_;
};

}  // namespace dht::base
