// ForeignCall: a script that another member has sent. Until its effects are on their way to the table, this node can
// give it back, so that the sender runs it and its client sees no error.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/partitioner.h>
#include <dht/table.h>

namespace dhtd::redis {

/// Nullopt if the cluster's partitions do not follow the hash slots.
inline std::optional<dht::NodeId> primary_of_slot(const dht::ClusterMap& map, std::uint32_t slot) noexcept {
  if (map.settings.partitioner != dht::kHashSlotPartitionerName || map.partitions.empty()) return std::nullopt;
  return map.partitions[slot * map.partitions.size() / dht::kHashSlots].primary;
}

class ForeignCall {
 public:
  ForeignCall(dht::ClusterId cluster, std::uint32_t slot, dht::detail::WriteAttempt attempt,
              dht::Function<void(std::string)> reply) noexcept
      : cluster_(cluster), slot_(slot), attempt_(attempt), reply_(std::move(reply)) {}

  dht::ClusterId cluster() const noexcept { return cluster_; }
  /// If it is set, the script may have an effect only with a record under this attempt in the partition of its first
  /// key. A sender without an answer looks there, and runs the script itself if the record is absent.
  const dht::detail::WriteAttempt& attempt() const noexcept { return attempt_; }
  /// Only the primary may run it. Otherwise a node that was paused could do so long after the client has given up.
  bool is_for(dht::NodeId self, const dht::ClusterMap& map) const noexcept {
    return state_ != State::answered && map.cluster == cluster_ && primary_of_slot(map, slot_) == self;
  }

  /// Returns false if it was given back. Otherwise it can no longer be.
  bool keep() noexcept {
    State before = State::open;
    return state_.compare_exchange_strong(before, State::kept) || before == State::kept;
  }
  void give_back() {
    State before = State::open;
    if (state_.compare_exchange_strong(before, State::answered)) reply_({});
  }
  void answer(std::string outcome) {
    if (state_.exchange(State::answered) != State::answered) reply_(std::move(outcome));
  }

 private:
  enum class State : std::uint8_t { open, kept, answered };

  const dht::ClusterId cluster_;
  const std::uint32_t slot_;
  const dht::detail::WriteAttempt attempt_;
  dht::Function<void(std::string)> reply_;
  std::atomic<State> state_ = State::open;
};

}  // namespace dhtd::redis
