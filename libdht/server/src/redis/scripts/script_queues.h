// ScriptQueues: runs scripts on this node, queued by the hash slot of their first key. The scripts of a queue form a
// round, which is one OptimisticTransaction. So they never conflict with each other, and a hot key costs one write to
// the backups for many scripts. A round counts for the token of its first script.
//
// A round fails if one of its keys is unavailable. So the scripts that also use other slots have a second queue. A
// key that is locked for long fails only the scripts that use it.
//
// A round has a base::Flow of its own, because a connection's flow belongs to its worker's thread. A script that has
// lost a conflict goes to the end of its queue, so that the waiting scripts do not build on its writes.
//
// Thread rule: `add` may be called from any thread. The handlers are called on any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include <dht/prefixed_table.h>

#include "redis/scripts/foreign_call.h"
#include "redis/scripts/script_run.h"

namespace dhtd::redis {

using ScriptHandler = dht::Function<void(ScriptOutcome&&)>;

struct ScriptJob : ClientWork {
  ScriptJob(dht::Instant end, ScriptRequest&& request, ScriptHandler&& done, std::shared_ptr<ForeignCall> call = {})
      : ClientWork{end}, run(std::move(request)), handler(std::move(done)), foreign(std::move(call)) {}

  ScriptRun run;
  ScriptHandler handler;
  std::shared_ptr<ForeignCall> foreign;  ///< set if another member has sent the job
  Rerun rerun = Rerun::none;             ///< set if the job has failed for this reason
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
  /// A database, a slot and whether the jobs use other slots, too; or a single job without keys.
  using QueueId = std::uint64_t;

  static constexpr QueueId kSpansSlots = QueueId{1} << 49U;

  static bool spans_slots(QueueId id) noexcept { return (id & kSpansSlots) != 0; }
  /// `run` must have a slot.
  QueueId queue_of(const ScriptRun& run) const;
  void begin_round(QueueId id, const ScriptRun& first);
  Jobs take_jobs(QueueId id);
  /// Puts `unfinished` before the jobs that have come meanwhile, or after them: see `ClientWork::runs_last`.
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
