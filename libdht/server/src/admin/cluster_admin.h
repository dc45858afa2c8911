// ClusterAdmin: the functions of dht::Node that dhtd calls, except those of dht::Table.
//
// Implementations: `NodeClusterAdmin` (node_cluster_admin.h), around a dht::Node; fakes in the tests.
//
// Thread rule: all methods may be called from any thread. Each handler is called exactly once, on any thread, perhaps
// inside the call.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/node.h>

#include "admin/known_intents.h"

namespace dht::detail {
class OutcomeFinder;
}  // namespace dht::detail

namespace dhtd {

inline bool is_custom(const dht::Partitioner* partitioner) noexcept {
  return partitioner != nullptr && partitioner->name() != dht::kHashSlotPartitionerName;
}

/// Each method does the same as the method of dht::Node with the same name.
class ClusterAdmin {
 public:
  virtual ~ClusterAdmin() = default;
  virtual void join(std::string_view peers, dht::JoinGoal goal, dht::StatusHandler handler) = 0;
  virtual void leave(dht::StatusHandler handler) = 0;
  virtual void leave_if_it_fits(dht::StatusHandler handler) { leave(std::move(handler)); }
  virtual void leave_for_good(dht::StatusHandler handler) = 0;
  virtual void step_aside(dht::StatusHandler handler) = 0;
  virtual void forget(std::string_view name, dht::StatusHandler handler) = 0;
  virtual void force_forget(std::string_view name, dht::StatusHandler handler) { forget(name, std::move(handler)); }
  virtual void recover(dht::StatusHandler handler) = 0;
  virtual void fetch_statistics(dht::StatisticsHandler handler) = 0;
  virtual void raise_protocol(dht::StatusHandler handler) = 0;
  virtual void set_copies(dht::CopyCounts counts, dht::StatusHandler handler) = 0;
  virtual void find_cut(dht::CutHandler handler) = 0;
  virtual dht::ScrubRequest verify() = 0;
  virtual dht::NodeId id() const = 0;
  virtual dht::NodeStatus status() const = 0;
  /// Not in dht::Node: a status that may be a moment old. Error messages use it, because many requests fail at once.
  virtual std::shared_ptr<const dht::NodeStatus> recent_status() const {
    return std::make_shared<const dht::NodeStatus>(status());
  }
  virtual dht::ClusterMapPtr map() const = 0;
  virtual bool is_ready() const = 0;
  virtual bool has_cluster() const { return true; }
  virtual bool has_left() const { return false; }
  virtual std::vector<std::string> peers() const = 0;
  /// Not in dht::Node: the lease of the cluster. Every request makes this call.
  virtual std::chrono::milliseconds lease() const noexcept { return {}; }
  // See dht::detail::NodeHooks.
  virtual std::uint64_t cluster_time_ms() const { return 0; }
  virtual dht::detail::OutcomeFinder* outcome_finder() const { return nullptr; }

  /// How long a request may wait: `usual`, or longer if a failover, which takes up to two leases, needs that.
  std::chrono::milliseconds deadline(std::chrono::milliseconds usual = dht::ReadOptions().deadline) const noexcept {
    return std::max(usual, 2 * lease() + std::chrono::milliseconds(1000));
  }

  /// The node's partitioner, or null if it has the default rule. See KeyLocator.
  const dht::Partitioner* custom_partitioner() const noexcept { return custom_partitioner_; }
  /// Call this before clients are served, with `NodeParts::partitioner`.
  void set_partitioner(const dht::Partitioner* partitioner) noexcept {
    custom_partitioner_ = is_custom(partitioner) ? partitioner : nullptr;
  }

  /// The old intents of all members.
  const KnownIntents& intents() const noexcept { return intents_; }
  KnownIntents& intents() noexcept { return intents_; }

 private:
  const dht::Partitioner* custom_partitioner_ = nullptr;
  KnownIntents intents_;
};

}  // namespace dhtd
