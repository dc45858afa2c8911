// ClusterSession: this node's part in one cluster. A joining node has a second session, for the cluster that it is
// joining. The session owns the classes that do the work, passes frames and the effects of replicas to them, and ends
// them together.
//
// Thread rule: see each part. The session's own methods run on the strand, except those for frames.
#pragma once

#include <memory>
#include <set>

#include "base/accounting/memory_budgets.h"
#include "node/session/join_source.h"
#include "node/session/map_follower.h"
#include "node/session/operations/woken_reads.h"
#include "node/session/partition_hold.h"
#include "node/session/reads/read_grants.h"
#include "node/session/replication/copy_gate.h"
#include "node/session/replication/copy_sender.h"
#include "node/session/replication/slot_reporter.h"
#include "node/session/replication/suspect_copies.h"
#include "node/session/routing/peer_server.h"
#include "node/session/routing/request_router.h"
#include "node/session/sweeps/evictor.h"
#include "node/session/sweeps/expiry_sweep.h"
#include "node/session/sweeps/index_sweep.h"
#include "node/session/sweeps/journal_sweep.h"
#include "node/session/sweeps/tree_sweep.h"
#include "node/session/table/background_writes.h"
#include "node/session/transactions/coordinator.h"
#include "node/session/transactions/ledger_sweep.h"

namespace dht::node {

/// Operations end at most this long after their deadline, which people do not notice.
inline constexpr Duration kHouseInterval = std::chrono::milliseconds(20);

/// What the membership has last told the node. On the strand.
struct SessionView {
  Duration disk_allowance{0};
  std::set<NodeId> excluded{};
  PlannedStops stops{};
};

/// What a session gets from its node. All of it outlives the session, which gives each class only what this uses.
struct SessionParts {
  NodeId self;
  SessionHost& host;
  Scheduler& scheduler;
  Transport& transport;
  Storage& storage;
  PartitionDropper& drops;
  const Partitioner& partitioner;
  Membership& membership;
  OperationTable& operations;
  Admission& admission;
  MemoryLimit& memory;
  RequestMemory& request_memory;
  NodeMetrics& metrics;
  const LogSink& log;
  const SessionView& view;
  const std::vector<std::string>& index_prefixes;
  base::WatchBudgets watch_budgets;
  std::size_t max_value_bytes = kDefaultMaxValueBytes;
  base::LargeValues* large_values = nullptr;
  std::uint64_t max_record_bytes = kDefaultWriteRecordBytes;
  std::atomic<Duration>* missed_time = nullptr;  ///< see Inspection
  bool reads_at_backups = true;
  std::size_t flat_collection_bytes = kFlatCollectionBytes;
};

class ClusterSession final : public std::enable_shared_from_this<ClusterSession>, private EffectRunner {
 public:
  ClusterSession(const SessionParts& parts, ClusterMapPtr map)
      : parts_(parts),
        table_(
            {parts.self, parts.scheduler, parts.storage, parts.drops, parts.partitioner, parts.membership,
             parts.watch_budgets, parts.max_value_bytes, parts.index_prefixes, parts.memory.index_bytes(),
             parts.metrics.searched_write_records, parts.large_values, parts.max_record_bytes,
             parts.flat_collection_bytes, &transaction_memory_, base::erase_history_budget(parts.memory.max_bytes())},
            std::move(map), *this) {}
  ~ClusterSession() { table_.close_replicas(); }
  ClusterSession(const ClusterSession&) = delete;
  ClusterSession& operator=(const ClusterSession&) = delete;

  ClusterId cluster() const noexcept { return table_.cluster(); }
  ClusterMapPtr map() const { return table_.map(); }
  PartitionTable& table() noexcept { return table_; }
  RequestRouter& requests() noexcept { return requests_; }
  Forwarder& forwarder() noexcept { return forwarder_; }
  CopySender& copies() noexcept { return copies_; }
  ReadGrants& read_grants() noexcept { return read_grants_; }
  PartitionHold& hold() noexcept { return hold_; }
  Evictor& evictor() noexcept { return evictor_; }
  RetainedCopies& retained() noexcept { return retained_; }
  SuspectCopies& suspects() noexcept { return suspects_; }
  MapFollower& follower() noexcept { return follower_; }
  JoinSource& join_source() noexcept { return join_source_; }
  const MemoryLimit& memory() const noexcept { return parts_.memory; }
  CopyOrigins& origins() noexcept { return origins_; }
  TransactionDrain& join_drain() noexcept { return join_drain_; }
  std::optional<IntentStatus> oldest_intent() const { return ledgers_.oldest_intent(); }

  // Frames from peers, except control messages.
  void on_request(const LinkInfo& from, Frame frame);
  void on_reply(const Peer& peer, Lane lane, Frame frame);
  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason);

  /// Does all that is due in the node's current session, and returns when to call it again. While operations are in
  /// flight or `has_put_off` is true, call it at least every kHouseInterval.
  Instant tick(Instant now);
  /// Call this when the leader has answered.
  void count_missed_time(Instant now);
  /// Tries again what had to wait. This part of `tick` is all that a joining or former session needs.
  void retry();
  bool has_put_off() const;
  NodeReport report();
  /// See `MembershipCallbacks::unresponsive_peers`.
  std::set<NodeId> unresponsive_peers(Instant now);

  /// Ends a pause of the table, and runs the parked requests.
  void resume();
  /// Stops all primaries on this node without a hand-over. Calls `done` when their storages are idle, perhaps inside
  /// this call.
  void drain(Function<void()> done);
  /// Call this when the node has left the cluster. The members finish this session's operations. It gets no new ones.
  void detach();
  /// Ends this session and drops its data. Parked operations continue in the node's current session.
  void retire();

 private:
  void before_unlock(PartitionSlot& slot, ReplicaActions& effects) override;
  void after_unlock(ReplicaActions& effects) override;
  void rerun(Parked parked) override;
  bool has_congested_backup(PartitionId partition) override { return streams_.has_congested_backup(partition); }
  bool admits_to_copy(const replica::PartitionCopy& copy, const wire::Changes& changes) override {
    return gate_.admits(copy, changes);
  }
  bool has_spare_room(std::uint64_t bytes) override { return gate_.has_spare_room(bytes); }
  void measure_waits(const ReplicaActions& effects);
  void close_malformed(const LinkInfo& from, std::string_view what);
  /// Logs how many conflicts in joins could not be decided for certain, because a clock was wrong. Does nothing while
  /// their number still grows.
  void log_merge_doubts();

  const SessionParts parts_;
  /// Not the node's own budget, which heavy clients keep full. It must outlive the replicas.
  RequestMemory waiting_memory_{parts_.request_memory.limit_bytes()};
  replica::TransactionMemory transaction_memory_{waiting_memory_};
  PartitionTable table_;
  const BackgroundWrites background_writes_{table_, parts_.view.stops};
  CopyOrigins origins_;
  const LogSink log_ = parts_.log ? parts_.log : [](LogLevel, std::string_view) {};
  Coordinators coordinators_{{primaries_, requests_, parts_.operations, resolver_}};
  const Primary::Parts primaries_{table_,      parts_.scheduler, parts_.memory, origins_,
                                  parts_.host, waiting_memory_,  coordinators_, parts_.metrics};
  RetryList retries_{table_, parts_.operations, parts_.host};
  Forwarder forwarder_{
      table_,
      retries_,
      {parts_.operations, parts_.transport, parts_.membership, parts_.host, parts_.metrics, log_, parts_.scheduler}};
  ReadGrants read_grants_{table_,
                          {parts_.transport, parts_.membership, parts_.host, parts_.metrics, parts_.reads_at_backups}};
  RequestRouter requests_{primaries_,      forwarder_, read_grants_, retries_, parts_.operations, parts_.request_memory,
                          parts_.admission};
  PeerServer peers_{primaries_, parts_.transport, parts_.membership, parts_.request_memory};
  Resolver resolver_{table_, requests_, parts_.operations, [this] { return weak_from_this().lock(); }};
  LedgerSweep ledgers_{table_, resolver_, background_writes_, parts_.host};
  TransactionDrain join_drain_{table_, parts_.scheduler};
  CopyGate gate_{table_, parts_.memory, parts_.membership};
  ReplicationStreams streams_{table_, origins_, parts_.transport, parts_.host};
  CopySender copies_{table_, streams_, parts_.host, parts_.memory, parts_.metrics};
  ExpirySweep expiry_{table_, background_writes_, parts_.host};
  JournalSweep journals_{table_, background_writes_};
  IndexSweep indexes_{table_, log_};
  TreeSweep trees_{table_, background_writes_, parts_.host, log_};
  PartitionHold hold_{table_, expiry_, parts_.scheduler};
  Evictor evictor_{table_, parts_.memory};
  RetainedCopies retained_{table_, parts_.drops};
  SuspectCopies suspects_{table_, parts_.storage};
  SlotReporter reporter_{table_, retained_, suspects_};
  MapFollower follower_{
      table_,
      {forwarder_, copies_, retained_, suspects_, parts_.storage, parts_.drops, parts_.membership, parts_.host, log_}};
  JoinSource join_source_{table_, parts_.scheduler};
  const std::shared_ptr<WokenReads> woken_ =
      std::make_shared<WokenReads>(parts_.scheduler, parts_.request_memory, parts_.operations);
  Instant next_sweep_{};
  Instant next_cache_sweep_{};
  Instant next_parked_check_{};
  Instant next_expiry_run_{};
  std::optional<Duration> cluster_time_ahead_;  ///< of this node's clock; known from the first lease on
  std::unique_ptr<Scheduler::Timer> drain_timer_;

  base::Mutex mutex_;
  replica::MergeConflicts doubts_ DHT_GUARDED_BY(mutex_);  ///< not logged yet
  replica::MergeConflicts last_doubts_;                    ///< `doubts_` at the last call of `log_merge_doubts`
};

}  // namespace dht::node
