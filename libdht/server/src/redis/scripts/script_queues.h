// ScriptQueues: runs scripts on this node, one hash slot's after the other. The scripts that wait for a slot form a
// round, which is one OptimisticTransaction. So they never conflict with each other, and a hot key costs one write to
// the backups for many scripts. A round counts for the token of its first script.
//
// Thread rule: `add` may be called from any thread. The handlers are called on any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/partitioner.h>
#include <dht/prefixed_table.h>

#include "redis/scripts/script_run.h"

namespace dhtd::redis {

/// Nullopt if the cluster's partitions do not follow the hash slots.
inline std::optional<dht::NodeId> primary_of_slot(const dht::ClusterMap& map, std::uint32_t slot) noexcept {
  if (map.settings.partitioner != dht::kHashSlotPartitionerName || map.partitions.empty()) return std::nullopt;
  return map.partitions[slot * map.partitions.size() / dht::kHashSlots].primary;
}

/// A script that another member has sent. Until its effects are on their way to the table, this node can give it back,
/// so that the sender runs it and its client sees no error.
/// Thread rule: may be used from any thread.
class ForeignCall {
 public:
  ForeignCall(dht::ClusterId cluster, std::uint32_t slot, dht::Function<void(std::string)> reply) noexcept
      : cluster_(cluster), slot_(slot), reply_(std::move(reply)) {}

  dht::ClusterId cluster() const noexcept { return cluster_; }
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
  dht::Function<void(std::string)> reply_;
  std::atomic<State> state_ = State::open;
};

using ScriptHandler = dht::Function<void(ScriptOutcome&&)>;

struct ScriptJob : Participant {
  ScriptJob(dht::Instant end, ScriptRequest&& request, ScriptHandler&& done, std::shared_ptr<ForeignCall> call = {})
      : Participant{end}, run(std::move(request)), handler(std::move(done)), foreign(std::move(call)) {}

  ScriptRun run;
  ScriptHandler handler;
  std::shared_ptr<ForeignCall> foreign;  ///< set if another member has sent the job
  bool is_admitted = false;              ///< see `Round::take_commit`
};
using ScriptJobPtr = std::unique_ptr<ScriptJob>;

class ScriptQueues {
 public:
  /// `reroute` gets a job without keys that has found its first key. This object must outlive the executor's tasks and
  /// the table's handlers.
  ScriptQueues(RedisService& service, ScriptExecutor& executor, std::function<void(ScriptJobPtr)> reroute);

  void add(ScriptJobPtr job);

 private:
  class Round;
  using Jobs = std::vector<ScriptJobPtr>;
  /// A database and a slot, or a single job without keys.
  using QueueId = std::uint64_t;

  void begin_round(QueueId id, const ScriptRun& first);
  Jobs take_jobs(QueueId id);
  /// Puts `unfinished` before the jobs that have come meanwhile, or after them: see `Participant::runs_last`.
  void end_round(QueueId id, Jobs unfinished);

  RedisService& service_;
  ScriptExecutor& executor_;
  dht::Scheduler* const loop_ = service_.unchecked_table.time_source();  ///< may be null
  const std::function<void(ScriptJobPtr)> reroute_;
  std::deque<dht::PrefixedTable> databases_;  ///< from number 1 on
  std::atomic<std::size_t> held_bytes_ = 0;   ///< of the values that all rounds have read
  std::atomic<std::size_t> kept_bytes_ = 0;   ///< of the values that they keep for a repeated commit

  std::mutex mutex_;                          // guards the members below
  std::unordered_map<QueueId, Jobs> queues_;  ///< each has a round in flight
  QueueId last_single_id_ = QueueId{access::Database::kCount} * dht::kHashSlots;
};

}  // namespace dhtd::redis
