// CopyQueue: decides which stream to a learner may send its next chunk.
//
// The learner with the least in flight comes first, so one learner's backlog holds up no other. Of its copies, those
// that have begun come first. So they end one after the other, and few partitions move at once. A place among the
// running copies belongs to a stream, and is free as soon as that stream has ended. Requests of ended streams are
// dropped.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstddef>
#include <deque>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include <dht/function.h>
#include <dht/types.h>

#include "replica/replica_actions.h"

namespace dht::node {

class CopyQueue {
 public:
  using Request = replica::ReplicaActions::ChunkRequest;
  /// Returns what the request's stream has in flight, or nullopt if the stream's copy has ended.
  using FindInFlight = Function<std::optional<replica::ChunksInFlight>(const Request&)>;

  /// Each chunk costs a pass over the running copies.
  static constexpr std::size_t kMostRunning = 64;
  /// Further reads would only queue in the storage, in front of the scans that clients wait for.
  static constexpr std::size_t kMostReads = 2;
  /// So many reads of a range count as one, because they take about as long as the way to the storage's threads.
  static constexpr std::size_t kRangesPerRead = 4;

  struct Turn {
    std::optional<Request> request{};  ///< empty if each waiting learner has too much in flight
    bool is_first = false;             ///< the copy begins with this chunk
  };

  explicit CopyQueue(FindInFlight find_in_flight) : find_in_flight_(std::move(find_in_flight)) {}

  void add(const Request& request);
  /// Takes the next request of a learner that has fewer than `most_bytes` in flight. Returns nullopt if no request can
  /// go on before `add` is called, or a read or a copy ends.
  std::optional<Turn> take(std::size_t most_bytes);
  /// The number of members with running copies, at the last `take`.
  std::size_t learners() const noexcept { return learners_; }
  bool is_empty() const noexcept { return waiting_.empty(); }
  /// True if copies wait for their first chunk.
  bool has_waiting_copies() const noexcept;

 private:
  /// The requests of one learner; at least one.
  struct Waiting {
    NodeId learner{};
    std::deque<Request> next{};   ///< of running copies
    std::deque<Request> first{};  ///< of copies that have not begun
  };

  Turn take_from(std::list<Waiting>::iterator waiting);

  FindInFlight find_in_flight_;
  std::vector<Request> running_;
  std::size_t learners_ = 0;
  std::list<Waiting> waiting_;  ///< in the order of their last turns
};

}  // namespace dht::node
