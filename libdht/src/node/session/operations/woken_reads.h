// WokenReads: answers the reads that one write has woken, a slice in each task. Each answer copies the value, so
// thousands at once would block the event loop.
//
// Thread rule: `answer` may be called from any thread, and `close` on the strand. A shared_ptr must own the object.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <span>

#include "node/session/operations/operation_table.h"
#include "replica/replica_actions.h"

namespace dht::node {

class WokenReads : public std::enable_shared_from_this<WokenReads> {
 public:
  using Read = replica::ReplicaActions::Read;
  static constexpr std::size_t kSliceReads = 64;
  static constexpr std::size_t kSliceBytes = std::size_t{1} << 20U;

  WokenReads(Scheduler& strand, RequestMemory& memory, OperationTable& operations)
      : strand_(strand), memory_(memory), operations_(operations) {}

  /// Answers the reads without a `shared_value` and the first slice inside the call. Local reads lose their deadline.
  void answer(std::span<Read> reads);
  /// Answers all reads, and defers no more. Their handlers need the session, so call this when the session ends.
  void close();

 private:
  struct Batch {
    base::RingQueue<Read> reads{};
    RequestMemory::Reservation memory{};  ///< may be empty: a copy for each read at once would need even more
  };

  /// Answers a slice and defers the other reads.
  void advance(Batch batch);
  void post_turn();
  /// Returns an empty batch if none waits.
  Batch take_next();

  Scheduler& strand_;
  RequestMemory& memory_;
  OperationTable& operations_;
  base::Mutex mutex_;
  std::deque<Batch> batches_ DHT_GUARDED_BY(mutex_);  ///< they take turns; one task is posted while there are any
  std::atomic<bool> is_closed_ = false;
};

}  // namespace dht::node
