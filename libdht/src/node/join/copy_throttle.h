// CopyThrottle: limits the time that a node spends on copies for learners. It sends one chunk, and then pauses for a
// multiple of the time that the chunk took. So no request waits for more than one chunk. PartitionDropper uses the
// same pauses between the partitions that it closes.
//
// Thread rule: `wake` may be called from any thread. `give_chunk` is called on the strand.
#pragma once

#include <atomic>
#include <memory>

#include <dht/function.h>
#include <dht/scheduler.h>

namespace dht::node {

class CopyThrottle {
 public:
  enum class Pace {
    idle,               ///< there was no chunk to send
    full,               ///< copies may take a third of the loop's time
    quiet,              ///< clients should hardly notice the copies
    quiet_first_chunk,  ///< like `quiet`, but with a longer pause: this was the first chunk of a partition
  };

  /// `give_chunk` sends one chunk, and returns how soon the next one should follow. The strand must outlive this
  /// object. After this object is destroyed, the strand must run none of its tasks.
  CopyThrottle(Scheduler& strand, Function<Pace()> give_chunk);
  CopyThrottle(const CopyThrottle&) = delete;
  CopyThrottle& operator=(const CopyThrottle&) = delete;

  /// Begins to send chunks, if this has not begun yet. Call this when a learner waits for a chunk.
  void wake();

 private:
  void go_on();

  Scheduler& strand_;
  Function<Pace()> give_chunk_;
  std::atomic<bool> is_awake_ = false;  ///< a call of `go_on` is planned or running
  std::unique_ptr<Scheduler::Timer> timer_;
};

}  // namespace dht::node
