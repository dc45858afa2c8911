// HotKeys: lets the transactions of this node's clients share a commit. An intent holds its key for two replicated
// writes, so a hot key would otherwise take few transactions a second.
//
// A transaction over several partitions is held back while one of its keys is in a *flight*, which is another such
// transaction from this node. When the flight ends, the waiting ones go as a TransactionGroup, in their order. Without
// a shared key, GroupCommit decides whether a transaction waits.
//
// Thread rule: may be called from any thread, with no lock held.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include <dht/metrics.h>
#include <dht/table.h>

#include "base/hash.h"
#include "base/id_map.h"
#include "base/mutex.h"
#include "node/session/session.h"
#include "node/transactions/group_commit.h"
#include "node/transactions/transaction_group.h"

namespace dht::node {

class HotKeys {
 public:
  struct Parts {
    Scheduler& strand;
    OperationTable& operations;
    RequestMemory& memory;
    const Admission& admission;
    SessionHost& host;
    NodeMetrics& metrics;
  };

  explicit HotKeys(const Parts& parts) : parts_(parts) {}

  /// As `Table::transact`, for steps that write, and have no attempt, no claim and no records.
  OperationId submit(const std::shared_ptr<ClusterSession>& session, std::span<const TransactionStep> steps,
                     const TransactionOptions& options, TransactionHandler handler);
  /// Sends the transactions that wait for a slow flight, which they may then wound. Called regularly.
  void run(Instant now);
  /// Call this when all operations have ended, so that no waiting member keeps its session alive.
  void stop();

 private:
  struct Flight;
  using FlightPtr = std::shared_ptr<Flight>;

  static constexpr std::size_t kMostKeptKeys = 4096;

  std::optional<Cohort> cohort_for(std::span<const TransactionStep> steps, std::chrono::milliseconds time,
                                   std::size_t expected_bytes, const PartitionTable& table) const;
  /// Never zero, which IdMap does not take.
  std::uint64_t hash_of(const TransactionStep& step) const noexcept { return hash_(step.key) | 1U; }
  FlightPtr make_flight(std::span<const TransactionStep> steps) const;
  /// `conflict` is null if the member waits only for its cohort.
  OperationId hold(Flight* conflict, GroupMember member, TransactionHandler handler);
  FlightPtr find_conflict(const Flight& flight) const DHT_REQUIRES(mutex_);
  void begin(Flight& flight, const std::optional<Cohort>& cohort, std::size_t members) DHT_REQUIRES(mutex_);
  void hold_back(Flight& flight, GroupMember member) DHT_REQUIRES(mutex_);
  /// Returns the transactions that have waited for the flight.
  std::vector<GroupMember> free_keys(Flight& flight);
  /// Sends the retries in `repeated`, and then the blocked transactions, unless GroupCommit queues them.
  void end(Flight& flight, std::vector<GroupMember> repeated = {});
  void wake_at(std::optional<Instant> time) DHT_REQUIRES(mutex_);
  /// On the strand.
  void send_due_groups();
  /// Sends the transactions in groups. A transaction that does not fit waits only if it shares a key with the group.
  void send_next_group(std::vector<GroupMember> waiting);
  /// Sends the first transaction and all compatible ones. Returns the others that need not wait for them.
  std::vector<GroupMember> send_first_group(std::vector<GroupMember> waiting);
  bool shares_key(const Flight& flight, const GroupMember& member) const DHT_REQUIRES(mutex_);
  void on_result(Flight& flight, TransactionGroup& group, std::error_code error, TransactionResult result);
  bool set_state(const GroupMember& member, Operation::State state);
  void answer(const GroupMember& member, std::error_code error, TransactionResult result = {});

  const Parts parts_;
  /// No result depends on the seed, which is an address so that clients cannot choose keys that collide.
  const base::SeededHash hash_{reinterpret_cast<std::uintptr_t>(this)};
  base::Mutex mutex_;
  base::IdMap<Flight*, kMostKeptKeys> flights_ DHT_GUARDED_BY(mutex_);  ///< the latest one with each key's hash
  std::vector<FlightPtr> awaited_ DHT_GUARDED_BY(mutex_);               ///< those for which transactions wait
  GroupCommit cohorts_ DHT_GUARDED_BY(mutex_);
  std::optional<Instant> wakes_at_ DHT_GUARDED_BY(mutex_);
  std::unique_ptr<Scheduler::Timer> timer_;  ///< on the strand
};

}  // namespace dht::node
