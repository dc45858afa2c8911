// PartitionTable: this node's replicas in one cluster, and the cluster map.
//
// Each partition has a slot with its replica, its parked requests and a lock. A slot can be reached only under this
// lock. Each step of a replica collects effects: frames to send, and answers. Replication frames are queued under the
// lock, to keep their order. Answers are given after the unlock.
//
// Thread rule: all methods may be called from any thread. Under a slot's lock, no other slot may be locked.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <dht/partitioner.h>
#include <dht/placement.h>
#include <dht/transport.h>
#include <dht/types.h>

#include "base/accounting/delays.h"
#include "base/accounting/memory_budgets.h"
#include "base/accounting/request_memory.h"
#include "base/mutex.h"
#include "base/striped.h"
#include "node/session/table/member_mask.h"
#include "node/session/table/partition_dropper.h"
#include "node/session/table/partition_set.h"
#include "replica/replica.h"
#include "replica/replica_runner.h"
#include "replica/scan_meter.h"
#include "storage/built_in.h"

namespace dht::node {

using replica::PrimaryRole;
using replica::Replica;
using replica::ReplicaActions;

/// Requests that wait in a slot, because this node is primary but does not serve, because no primary is known,
/// because the table is paused, or because a transaction blocks them. They run again in their order when a newer map
/// comes, when this node serves again, or when a transaction ends.
struct Parked {
  struct Wait {
    Instant since{};
    base::DelayCause cause = base::DelayCause::failover;  ///< `queue` while a transaction has locked a key
  };
  struct Request {
    LinkInfo from;
    std::uint16_t type = 0;
    std::string payload;
    Instant expires{};
    RequestMemory::Reservation memory;  ///< counts the bytes of `payload`
    Wait wait{};
    std::size_t earlier_operations = 0;  ///< its place among `operations`
  };

  bool empty() const noexcept { return operations.empty() && requests.empty(); }
  std::vector<OperationId> operations{};  ///< of this node's clients
  std::vector<Request> requests{};        ///< of peers
};

/// Keep this order: the lock and the fields that each operation and each new map use are together.
struct PartitionSlot {
  std::unique_ptr<Replica> replica{};
  NodeId primary{};                ///< the primary in the map of `revision`; none if it is down
  MemberMask primary_bit = 0;      ///< also if it is down
  MemberMask followers = 0;        ///< its backups and learners
  Revision revision = 0;           ///< revision of the map that this slot has adopted
  std::uint64_t operations = 0;    ///< counts the clients' operations that replicas in this slot have taken
  std::uint8_t rounds_to_ask = 0;  ///< for how long a backup still asks for grants; see ReadGrants
  Parked parked{};
  /// On a leaving node: the entries of which it was primary, unchanged since the hand-over.
  std::unique_ptr<PartitionStorage> kept{};
  Version kept_clock = 0;  ///< the last version that was given before `kept` was set
  LinkId stream_link = 0;  ///< the connection over which the replica's stream comes

  bool has_role(replica::Role role) const { return replica && replica->role() == role; }
  /// Null unless this node is the primary.
  PrimaryRole* as_primary() const { return replica ? replica->primary() : nullptr; }
};

/// Carries out what the steps of the replicas cause.
class EffectRunner {
 public:
  /// For the effects whose order matters. The slot has a replica.
  virtual void before_unlock(PartitionSlot& slot, ReplicaActions& effects) = 0;
  virtual void after_unlock(ReplicaActions& effects) = 0;
  virtual void rerun(Parked parked) = 0;
  virtual bool has_congested_backup(PartitionId partition) = 0;
  virtual bool admits_to_copy(const replica::PartitionCopy& copy, const wire::Changes& changes) = 0;
  virtual bool has_spare_room(std::uint64_t bytes) = 0;

 protected:
  ~EffectRunner() = default;
};

class PartitionTable final : public replica::ReplicaRunner {
 public:
  struct Parts {
    NodeId self;
    const Scheduler& scheduler;
    Storage& storage;
    PartitionDropper& drops;
    const Partitioner& partitioner;
    const Membership& membership;
    base::WatchBudgets watch_budgets;
    std::size_t max_value_bytes;
    const std::vector<std::string>& index_prefixes;
    std::atomic<std::uint64_t>& index_bytes;
    std::atomic<std::uint64_t>& searched_records;
    base::LargeValues* large_values = nullptr;
    std::uint64_t max_record_bytes = 0;
    std::size_t flat_collection_bytes = kFlatCollectionBytes;
    replica::TransactionMemory* transaction_memory = nullptr;
    std::uint64_t max_erase_bytes = 0;
  };
  using PrimaryStep = Function<void(PrimaryRole&, ReplicaActions&)>;

  /// The parts and `runner` must outlive the table.
  PartitionTable(const Parts& parts, ClusterMapPtr map, EffectRunner& runner);

  NodeId self() const noexcept { return parts_.self; }
  std::size_t max_value_bytes() const noexcept { return parts_.max_value_bytes; }
  Instant now() const { return parts_.scheduler.now(); }
  ClusterTime cluster_time(Instant now) const { return parts_.membership.cluster_time(now); }
  bool holds_lease(Instant now) const { return parts_.membership.may_serve(now); }
  bool is_durable() const { return parts_.storage.is_durable(); }
  /// True if the writes of all partitions become durable in the order of their `apply` calls that complete inline. The
  /// contract of Storage does not promise this, but libdht's durable storage has one log.
  bool has_one_log() const { return detail::BuiltInStorage::is_marked(parts_.storage) && is_durable(); }
  /// See `Storage::damage`. Also set after `note_hole`, because a storage may return `corrupt` and name no damage.
  std::string damage() const;
  bool is_damaged() const { return !damage().empty(); }
  /// True if a request that this node's replica has refused with `error` should be tried again, because the node is
  /// damaged and about to hand the partition over. After two leases without a new map, no hand-over is expected.
  bool awaits_hand_over(PartitionId partition, std::error_code error, Duration time_left) const;
  void note_hole() noexcept { has_had_hole_ = true; }
  /// True while the old storage of the partition is in use. A storage must not be open twice.
  bool is_dropping(PartitionId partition) const { return parts_.drops.is_under_way(id_, partition); }
  PartitionId size() const noexcept { return size_; }
  /// The cluster's id. It changes if the cluster is recovered by force.
  ClusterId cluster() const noexcept { return cluster_.load(std::memory_order_relaxed); }
  /// The storage keeps the entries under this id; see ClusterMap::table.
  ClusterId id() const noexcept { return id_; }
  ClusterMapPtr map() const { return map_.load(); }
  /// See `StripedPointer::read`.
  auto read_map(auto visit) const { return map_.read(visit); }
  void set_map(ClusterMapPtr map);
  /// On the strand.
  MemberBits& member_bits() noexcept { return member_bits_; }
  Duration lease() const { return std::chrono::milliseconds(map()->settings.lease_ms); }
  /// How long a transaction may block a request, and how often its intents are pushed.
  Duration patience() const { return lease() / 4; }
  PartitionId partition_of(std::string_view key) const noexcept { return parts_.partitioner.partition_of(key, size_); }
  /// The partition of all keys with this prefix, if they have the same one.
  std::optional<PartitionId> only_partition_of(std::string_view prefix) const {
    const bool is_in_one = has_hash_tag(prefix) && map()->settings.partitioner == kHashSlotPartitionerName;
    return is_in_one ? std::optional(partition_of(prefix)) : std::nullopt;
  }
  /// True if all keys are in one partition. A program's own partitioner may separate the keys of one hash slot.
  bool share_partition(std::span<const TransactionStep> steps) const noexcept;
  /// True if the primary of one of the keys is down.
  bool lacks_primary(std::span<const TransactionStep> steps) const {
    return has_down_members_.load(std::memory_order_relaxed) && has_down_primary(steps);
  }
  /// The primaries and followers of all keys. Call it with no slot locked.
  MemberMask members_of(std::span<const TransactionStep> steps) const;
  std::size_t max_partition_steps() const noexcept { return max_partition_steps_.load(std::memory_order_relaxed); }
  /// True from kSharedKeysProtocol on.
  bool shares_keys() const noexcept { return shares_keys_.load(std::memory_order_relaxed); }

  /// Calls `visit(slot)` under the slot's lock, and returns its result.
  template <typename Visit>
  auto with_slot(PartitionId partition, Visit visit) const {
    LockedSlot& locked = slots_[partition];
    const base::Lock lock(locked.mutex);
    return visit(locked.slot);
  }
  /// Calls `visit(partition, slot)` for each slot, under its lock.
  template <typename Visit>
  void for_each_slot(Visit visit) const {
    for (PartitionId partition = 0; partition < size_; ++partition)
      with_slot(partition, [&](PartitionSlot& slot) { visit(partition, slot); });
  }
  /// Calls `run(slot, effects)` under the slot's lock, and carries the effects out.
  template <typename Run>
  void step(PartitionId partition, Run run) {
    ReplicaActions effects;
    with_slot(partition, [&](PartitionSlot& slot) {
      run(slot, effects);
      before_unlock(slot, effects);
    });
    after_unlock(partition, effects);
  }
  // The two halves of `step`, for callers that do more.
  void before_unlock(PartitionSlot& slot, ReplicaActions& effects) {
    if (slot.replica) runner_.before_unlock(slot, effects);
  }
  void after_unlock(PartitionId partition, ReplicaActions& effects) {
    unreported_.add(partition);
    runner_.after_unlock(effects);
    if (effects.opened || effects.unblocks) rerun_parked(partition);
  }
  void reenter(PartitionId partition, replica::Step run) override;
  bool has_congested_backup(PartitionId partition) override { return runner_.has_congested_backup(partition); }
  bool admits_to_copy(const replica::PartitionCopy& copy, const wire::Changes& changes) override {
    return runner_.admits_to_copy(copy, changes);
  }
  bool has_spare_room(std::uint64_t bytes) override { return runner_.has_spare_room(bytes); }
  /// Like `step`, but only if this node is the primary.
  void step_primary(PartitionId partition, auto&& run) {
    ReplicaActions effects;
    const bool is_primary = with_slot(partition, [&](PartitionSlot& slot) {
      if (slot.as_primary() == nullptr) return false;
      run(*slot.as_primary(), effects);
      before_unlock(slot, effects);
      return true;
    });
    if (is_primary) after_unlock(partition, effects);
  }
  void step_primaries(PrimaryStep run);
  /// The slots that the next report must visit. Each step adds its slot, and so does `give_up`.
  PartitionSet& unreported() noexcept { return unreported_; }
  void rerun(Parked parked) { runner_.rerun(std::move(parked)); }
  /// Call this under the slot's lock.
  void park(PartitionSlot& slot, OperationId id) {
    slot.parked.operations.push_back(id);
    has_parked_operations_ = true;
  }
  /// Removes the parked operations for which `has_ended` is true. During an outage nothing else removes them.
  void forget_parked(Function<bool(OperationId)> has_ended);

  bool serves(const PartitionSlot& slot, Instant now) const;
  /// Like `serves`, but also true for a short partition.
  bool takes_joins(const PartitionSlot& slot, Instant now) const;
  bool serves_unless_held(const PartitionSlot& slot, Instant now) const;
  /// The partitions that this node serves at this moment. A hold only delays their operations.
  std::vector<PartitionId> serving() const;
  /// Also for a short partition and in a paused table, so that only the lease can interrupt an ownership within a term.
  std::optional<Ownership> ownership(PartitionId partition) const;
  /// True if this node can serve all partitions. Checks neither the lease nor the minimum of copies.
  bool serves_all() const;
  /// Returns the statistics of all partitions whose primary is this node.
  StorageStatistics statistics() const;
  std::uint64_t expiring_entries() const;
  replica::OperationTime operation_time(Instant now) const { return {parts_.scheduler.wall_ms(), cluster_time(now)}; }
  /// `revision` is that of the slot whose lock the caller holds.
  replica::JournalTime journal_time(Revision revision, Instant now) const {
    return {revision, cluster_time(now).now_ms, now};
  }
  const replica::IndexContext& indexes() const noexcept { return indexes_; }
  replica::ScanMeter& scan_meter() noexcept { return scan_meter_; }
  const replica::JournalBudget& journal_budget() const noexcept { return journal_budget_; }
  /// See `sweep` of WriteRecords and EraseHistory.
  void sweep_caches();

  /// See Table::expect.
  void expect(std::span<const std::string_view> keys) noexcept;
  /// Prefetches the memory that the frames will need. The frames may be malformed, or belong to another session.
  void expect_frames(std::span<const Frame> frames) noexcept;

  std::unique_ptr<PartitionStorage> open_storage(PartitionId partition) const;
  /// Opens the partition's storage, unless `storage` is given.
  std::unique_ptr<Replica> make_replica(PartitionId partition, std::unique_ptr<PartitionStorage> storage = nullptr);
  /// On disk each chunk costs a seek and a sync, and is not read on the event loop. So it is larger.
  std::size_t chunk_bytes() const noexcept { return replica::ReplicaOptions().chunk_bytes * (is_durable() ? 4 : 1); }
  /// See PartitionCopy::notes_written_keys. Also holds for later replicas.
  void note_written_keys(bool note);
  /// Removes the replica from its slot. Call `close_and_drop` after the unlock.
  std::unique_ptr<Replica> give_up(PartitionId partition, PartitionSlot& slot);
  void close_and_drop(PartitionId partition, std::unique_ptr<Replica> replica);
  /// Destroys all replicas, and waits for running storage handlers.
  void close_replicas();

  /// From now on, all requests are parked.
  void pause();
  void resume();
  void rerun_all_parked();
  bool is_paused() const noexcept { return is_paused_; }
  /// While the table is held, it parks the requests for this node's own partitions, and forwards the others.
  void set_held(bool is_held) noexcept { is_held_ = is_held; }
  /// Between these two calls, this node's primaries begin no transaction over several partitions.
  void begin_drain() noexcept { ++drains_; }
  void end_drain() noexcept { --drains_; }
  bool is_draining() const noexcept { return drains_ != 0; }
  /// After this call no newer map comes, so nothing may be parked.
  void detach() noexcept { is_detached_ = true; }
  bool is_detached() const noexcept { return is_detached_; }
  /// After this call nothing is served, and operations go on in the node's current session.
  void retire() noexcept { is_retired_ = true; }
  bool is_retired() const noexcept { return is_retired_; }

 private:
  struct alignas(64) LockedSlot {
    base::Mutex mutex;
    PartitionSlot slot DHT_GUARDED_BY(mutex);
  };

  struct Subject;

  void note_map(const ClusterMap& map) noexcept;
  bool has_down_primary(std::span<const TransactionStep> steps) const;
  void rerun_parked(PartitionId partition);
  void fetch_ahead(std::span<Subject> subjects) noexcept DHT_UNCHECKED_LOCKS;

  const Parts parts_;
  EffectRunner& runner_;
  std::atomic<ClusterId> cluster_;
  const ClusterId id_;
  const PartitionId size_;
  const std::size_t limit_factor_ = base::partition_limit_factor(size_);
  replica::JournalBudget journal_budget_{.limit_bytes = parts_.watch_budgets.journal_bytes,
                                         .share_bytes = parts_.watch_budgets.journal_bytes / 2 / size_,
                                         .feed_limit_bytes = parts_.watch_budgets.feed_bytes,
                                         .feed_share_bytes = parts_.watch_budgets.feed_bytes / size_};
  replica::RecordBudget record_budget_{parts_.scheduler, parts_.max_record_bytes, size_, parts_.searched_records};
  replica::EraseBudget erase_budget_{parts_.scheduler, parts_.max_erase_bytes,
                                     (replica::kEraseBuckets * limit_factor_)};
  RequestMemory patched_memory_{replica::kMostPatchedBytesInFlight};
  RequestMemory catch_up_memory_{replica::kMostHeldCatchUpBytes};
  replica::IndexContext indexes_{parts_.index_prefixes, parts_.index_bytes,
                                 (replica::kMostKeysOfIndex * limit_factor_)};
  replica::ScanMeter scan_meter_;
  MemberBits member_bits_;
  const std::unique_ptr<LockedSlot[]> slots_;
  PartitionSet unreported_{size_};
  std::atomic<bool> is_paused_ = false;
  std::atomic<bool> is_held_ = false;
  std::atomic<unsigned> drains_ = 0;
  std::atomic<std::size_t> max_partition_steps_ = kMaxTransactionSteps;
  std::atomic<bool> shares_keys_ = false;
  std::atomic<bool> has_down_members_ = false;
  std::atomic<bool> is_detached_ = false;
  std::atomic<bool> is_retired_ = false;
  std::atomic<bool> notes_written_keys_ = false;
  std::atomic<bool> has_parked_operations_ = false;
  std::atomic<bool> has_had_hole_ = false;
  mutable std::atomic<Instant> hand_over_due_{};  ///< zero until the first refusal under the present map
  base::StripedPointer<const ClusterMap> map_;
};

}  // namespace dht::node
