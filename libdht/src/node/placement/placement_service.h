// PlacementService: the Placement of a Node or a Server. It answers from the table of the attached node.
//
// Events are not queued. Each observer remembers the state that it was told, and gets the difference to the present
// one. Until the first `observe` the service has no thread and no timer.
//
// Thread rule: any thread. A handler must not call `close`.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include <dht/placement.h>

#include "base/fork_guard.h"
#include "base/mutex.h"
#include "base/striped.h"
#include "node/runtime/side_strand.h"

namespace dht::node {
class PartitionTable;
}  // namespace dht::node

namespace dht::detail {

/// The members and ownerships of a node at one moment.
struct PlacementState {
  ClusterMapPtr map{};             ///< null without a cluster
  std::vector<Ownership> owned{};  ///< in ascending order of partition
  Instant lease_since{};           ///< see `ClusterTime::lease_since`
};

class PlacementService final : public Placement {
 public:
  struct Source {
    const Scheduler* clock = nullptr;
    std::function<std::shared_ptr<const node::PartitionTable>()> table{};  ///< returns null without a cluster
  };

  /// See SideStrand for `scheduler`.
  explicit PlacementService(Scheduler* scheduler = nullptr) : scheduler_(scheduler) {}

  void attach(Source source);
  /// When this returns, no thread uses the source.
  void detach() { attach({}); }
  /// A hidden source counts as one without a cluster. A Server hides its node while its table takes no operations.
  void set_hidden(bool is_hidden);
  /// Call this after each possible change. The call never waits for a handler.
  void wake();
  /// Detaches, and makes the last call of each handler on this thread. Call it before the destructor.
  void close();
  /// True in the child of a fork, if the parent has used this object.
  bool is_inherited() const noexcept { return is_in_use_ && used_in_.load().is_inherited(); }

  PartitionId partition_of(std::string_view key) const override;
  std::optional<NodeRecord> primary_of(std::string_view key) const override;
  std::optional<Ownership> owns(PartitionId partition) const override;
  std::optional<Ownership> owns_key(std::string_view key) const override;
  Instant now() const override;
  Observation observe(PlacementHandler handler) override;

 private:
  class Observer;

  /// Returns the result of `read(table)`, or an empty one without a table.
  template <typename Read>
  auto with_table(Read read) const;
  void note_use();
  std::vector<std::shared_ptr<Observer>> observers();
  /// Updates `state_`, and returns the time.
  Instant look();
  void tell_observers();

  Scheduler* const scheduler_;
  std::atomic<base::ForkGuard> used_in_;
  std::atomic<bool> is_in_use_ = false;  ///< a Server that was made before a fork may run in the child
  mutable base::StripedMutex source_mutex_;
  Source source_;
  std::atomic<bool> is_hidden_ = false;

  base::Mutex mutex_;
  std::vector<std::shared_ptr<Observer>> observers_ DHT_GUARDED_BY(mutex_);
  bool is_closed_ DHT_GUARDED_BY(mutex_) = false;
  std::optional<node::SideStrand> strand_;  ///< set once, under `mutex_`
  std::atomic<bool> has_strand_ = false;
  std::atomic<bool> is_posted_ = false;  ///< `tell_observers` will run

  // On the strand.
  std::shared_ptr<const PlacementState> state_;
  std::uint64_t version_ = 0;  ///< counts the changes of `state_`
  std::unique_ptr<Scheduler::Timer> timer_;
};

}  // namespace dht::detail
