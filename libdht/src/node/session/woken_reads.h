// WokenReads: answers the reads that one write has woken, a slice in each task. Each answer copies the value, so
// thousands at once would block the event loop.
//
// Thread rule: `answer` may be called from any thread, and `close` on the strand. A shared_ptr must own the object.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "base/accounting/request_memory.h"
#include "base/mutex.h"
#include "replica/replica_actions.h"

namespace dht::node {

class WokenReads : public std::enable_shared_from_this<WokenReads> {
 public:
  using Read = replica::ReplicaActions::Read;
  static constexpr std::size_t kSliceReads = 64;
  static constexpr std::size_t kSliceBytes = std::size_t{1} << 20U;

  WokenReads(Scheduler& strand, RequestMemory& memory) : strand_(strand), memory_(memory) {}

  /// Answers the reads without a `shared_value` and the first slice inside the call. The others are deferred only if
  /// their values fit into the request memory.
  void answer(std::vector<Read>& reads);
  /// Answers all reads, and defers no more. Their handlers need the session, so call this when the session ends.
  void close();

 private:
  struct Batch {
    std::vector<Read> reads{};
    std::size_t answered = 0;
    RequestMemory::Reservation memory{};

    /// Returns true if reads are left.
    bool answer_slice();
  };

  void advance(Batch batch);
  bool defer(Batch& batch);
  void post_turn();
  void take_turn();

  Scheduler& strand_;
  RequestMemory& memory_;
  base::Mutex mutex_;
  std::deque<Batch> batches_ DHT_GUARDED_BY(mutex_);  ///< they take turns; one task is posted while there are any
  bool is_closed_ DHT_GUARDED_BY(mutex_) = false;
};

}  // namespace dht::node
