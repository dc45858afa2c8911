// Placement: tells a program who is in the cluster, and which partitions its own node owns. Get it from
// `Node::placement()` or `Server::placement()`.
//
// A node owns a partition while it is the primary and holds its lease. No two nodes of a cluster own a partition at one
// instant. A node owns nothing while it looks for its cluster, and after it has left or was force-removed.
//
// Thread rule: all methods may be called from any thread, also in a handler.
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/types.h>

namespace dht {

/// A process may pause just after it has got this. So pass `term` with each effect on another system, and let that
/// system refuse a lower term than it has seen for the partition.
struct Ownership {
  PartitionId partition = 0;
  Epoch term = 0;  ///< the fencing term: each later owner in `cluster` has a higher one, unless backups are restored
  /// The end of the lease by `Placement::now()`. Each heartbeat extends it, and a hand-over ends the ownership earlier.
  Instant until{};
  ClusterId cluster{};  ///< terms of different clusters cannot be compared
};

/// The difference to the previous call of the handler. Handle `lost` before `gained`: a partition is in both if its
/// term has changed, or if the lease has had a gap.
struct PlacementChange {
  ClusterMapPtr before{};           ///< null in the first call, and if the node had no cluster
  ClusterMapPtr after{};            ///< null if the node has no cluster
  std::vector<Ownership> gained{};  ///< in ascending order of partition
  std::vector<PartitionId> lost{};  ///< in ascending order
  /// The members that have joined or returned, this node too. A member with a new address or new metadata is in both
  /// lists.
  std::vector<NodeRecord> members_up{};
  std::vector<NodeRecord> members_down{};  ///< the members that have left, or are marked down
};

using PlacementHandler = Function<void(const PlacementChange&)>;

/// Keeps a handler registered. It may outlive the node.
class Observation {
 public:
  Observation() = default;
  /// `on_end` may be called several times, also on two threads at once.
  explicit Observation(Function<void()> on_end) noexcept : on_end_(std::move(on_end)) {}
  Observation(Observation&&) noexcept = default;
  Observation& operator=(Observation&& other) noexcept {
    if (this != &other) end();
    on_end_ = std::move(other.on_end_);
    return *this;
  }
  ~Observation() { end(); }

  /// The handler is not called again. Waits for a call that runs on another thread, so do not hold a lock that the
  /// handler takes. The handler itself may call this, once the program has stored this object.
  void end() noexcept {
    if (on_end_) on_end_();
  }

 private:
  Function<void()> on_end_;
};

class Placement {
 public:
  virtual ~Placement() = default;

  /// Zero while the node has no cluster, because the cluster decides the number of partitions.
  virtual PartitionId partition_of(std::string_view key) const = 0;
  /// A hint from this node's map, which may be outdated. Empty if the node has no cluster, or the primary is down.
  virtual std::optional<NodeRecord> primary_of(std::string_view key) const = 0;
  /// Empty unless this node owns the partition at this instant. The call sends no message, and is cheap.
  virtual std::optional<Ownership> owns(PartitionId partition) const = 0;
  /// Like `owns(partition_of(key))`, but also right if the node enters a cluster between these two calls.
  virtual std::optional<Ownership> owns_key(std::string_view key) const = 0;
  /// The node's monotonic clock. Zero while no node runs.
  virtual Instant now() const = 0;

  /// Calls `handler` soon with the present state, and then after each new map and each change of ownership, which
  /// includes the end of the lease. The node does not wait for a handler, so the next owner may already be at work.
  /// The first call may come before `observe` returns.
  ///
  /// The handlers run one at a time, on a thread of their own. A slow one gets merged changes, and delays only the
  /// other handlers. On virtual time they run on the node's scheduler. The destructor of the Node or Server makes a
  /// last call, with the loss of everything. A handler must neither throw nor destroy the node, and blocking calls of a
  /// table fail in it with Errc::would_deadlock. A node that is cut off loses its partitions, but keeps its last list
  /// of members.
  [[nodiscard]] virtual Observation observe(PlacementHandler handler) = 0;
};

}  // namespace dht
