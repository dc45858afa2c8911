#include "node/session/table/partition_table.h"

#include <algorithm>
#include <bit>
#include <bitset>
#include <cstddef>
#include <functional>

#include "base/accounting/delays.h"
#include "base/fetch.h"
#include "base/handler_scope.h"
#include "base/small_vector.h"
#include "map/node_roles.h"
#include "model/transaction_parts.h"
#include "wire/message_type.h"

namespace dht::node {
namespace {

/// How many changed keys all partitions together remember for members that return. Each takes four bytes.
constexpr std::size_t kIndexedKeys = 4 * 1024 * 1024;
/// A partition's keys are sorted in one step of the event loop.
constexpr std::size_t kMostIndexedKeysOfPartition = 64 * 1024;
/// The most keys to prefetch together. With more, the data of the first keys would leave the caches before its use.
constexpr std::size_t kMostExpected = 32;

}  // namespace

PartitionTable::PartitionTable(const Parts& parts, ClusterMapPtr map, EffectRunner& runner)
    : parts_(parts),
      runner_(runner),
      cluster_(map->cluster),
      id_(map->table()),
      size_(map->settings.partitions),
      slots_(std::make_unique<LockedSlot[]>(size_)),
      map_(map) {
  note_map(*map);
  for_each_slot([&](PartitionId partition, PartitionSlot& slot) {
    slot.primary = map->partitions[partition].primary;
    slot.primary_bit = member_bits_.primary_of(partition, *map);
    slot.followers = member_bits_.followers_of(partition, *map);
    slot.revision = map->revision;
  });
}

std::string PartitionTable::damage() const {
  std::string named = parts_.storage.damage();
  return named.empty() && has_had_hole_ ? "the storage cannot read some entries" : std::move(named);
}

bool PartitionTable::awaits_hand_over(PartitionId partition, std::error_code error, Duration time_left) const {
  // An attempt that is in flight at the deadline would turn a refusal into an unknown outcome.
  constexpr Duration kLeastTimeLeft = std::chrono::milliseconds(500);
  if (error != Errc::not_applied || time_left <= kLeastTimeLeft || !is_damaged()) return false;
  const ClusterMapPtr map = this->map();
  if (map->partitions[partition].backups.empty() && map->partitions[partition].primary == self()) return false;
  Instant due{};
  return hand_over_due_.compare_exchange_strong(due, now() + 2 * lease()) || now() < due;
}

void PartitionTable::set_map(ClusterMapPtr map) {
  cluster_.store(map->cluster, std::memory_order_relaxed);
  note_map(*map);
  map_.exchange(std::move(map));
  hand_over_due_ = Instant{};
}

void PartitionTable::note_map(const ClusterMap& map) noexcept {
  max_partition_steps_ = base::max_partition_steps(map);
  shares_keys_ = map.least_protocol >= kSharedKeysProtocol;
  has_down_members_ =
      std::ranges::any_of(map.nodes, [](const NodeRecord& node) { return node.state == NodeState::down; });
}

bool PartitionTable::has_down_primary(std::span<const TransactionStep> steps) const {
  const ClusterMapPtr map = this->map();
  return std::ranges::any_of(steps, [&](const TransactionStep& step) {
    return cluster::is_down(*map, map->partitions[partition_of(step.key)].primary);
  });
}

MemberMask PartitionTable::members_of(std::span<const TransactionStep> steps) const {
  const std::size_t all = read_map([](const ClusterMap& map) { return map.nodes.size(); });
  MemberMask members = 0;
  for (const TransactionStep& step : steps) {
    if (std::cmp_greater_equal(std::popcount(members), all)) break;
    with_slot(partition_of(step.key), [&](const PartitionSlot& slot) { members |= slot.primary_bit | slot.followers; });
  }
  return members;
}

bool PartitionTable::share_partition(std::span<const TransactionStep> steps) const noexcept {
  if (steps.size() == 1) return true;
  return std::ranges::all_of(steps.subspan(1), [&, first = partition_of(steps.front().key)](const auto& step) {
    return partition_of(step.key) == first;
  });
}

void PartitionTable::reenter(PartitionId partition, replica::Step run) {
  const base::HandlerScope scope;  // the storage may call this function on its own thread
  const base::StorageScope of_storage;
  step(partition, [&run](PartitionSlot& slot, ReplicaActions& effects) {
    if (slot.replica) run(*slot.replica, effects);
  });
}

void PartitionTable::step_primaries(PrimaryStep run) {
  for (PartitionId partition = 0; partition < size_; ++partition)
    step_primary(partition, run);
}

void PartitionTable::rerun_parked(PartitionId partition) {
  rerun(with_slot(partition,
                  [this](PartitionSlot& slot) { return is_paused_ ? Parked{} : std::exchange(slot.parked, {}); }));
}

bool PartitionTable::serves(const PartitionSlot& slot, Instant now) const {
  return !is_held_ && serves_unless_held(slot, now);
}

bool PartitionTable::takes_joins(const PartitionSlot& slot, Instant now) const {
  return !is_held_ && slot.replica && slot.replica->takes_joins() && !is_paused_ && parts_.membership.may_serve(now);
}

bool PartitionTable::serves_unless_held(const PartitionSlot& slot, Instant now) const {
  return slot.replica && slot.replica->is_serving() && !is_paused_ && parts_.membership.may_serve(now);
}

std::vector<PartitionId> PartitionTable::serving() const {
  const Instant now = parts_.scheduler.now();
  std::vector<PartitionId> served;
  served.reserve(size_);
  for_each_slot([&](PartitionId partition, const PartitionSlot& slot) {
    if (serves_unless_held(slot, now)) served.push_back(partition);
  });
  return served;
}

std::optional<Ownership> PartitionTable::ownership(PartitionId partition) const {
  if (partition >= size_) return std::nullopt;
  return with_slot(partition, [&](const PartitionSlot& slot) -> std::optional<Ownership> {
    if (!slot.replica || !slot.replica->takes_joins()) return std::nullopt;
    const Instant at = now();
    if (!holds_lease(at)) return std::nullopt;
    const Epoch term = slot.replica->primary_term();
    return Ownership{partition, term, std::max(at, parts_.membership.lease_until(at)), cluster()};
  });
}

bool PartitionTable::serves_all() const {
  const auto is_serving = [](const PartitionSlot& slot) { return slot.replica && slot.replica->takes_joins(); };
  for (PartitionId partition = 0; partition < size_; ++partition) {
    if (!with_slot(partition, is_serving)) return false;
  }
  return true;
}

StorageStatistics PartitionTable::statistics() const {
  StorageStatistics sum;
  for_each_slot([&sum](PartitionId, const PartitionSlot& slot) {
    if (slot.has_role(replica::Role::primary)) sum += slot.replica->statistics();
  });
  return sum;
}

std::uint64_t PartitionTable::expiring_entries() const {
  std::uint64_t sum = 0;
  for_each_slot([&sum](PartitionId, const PartitionSlot& slot) {
    if (slot.has_role(replica::Role::primary)) sum += slot.replica->expiring_entries();
  });
  return sum;
}

std::unique_ptr<PartitionStorage> PartitionTable::open_storage(PartitionId partition) const {
  const ClusterMapPtr map = this->map();
  return parts_.storage.open({id_, partition}, {.scan_seed = map->settings.scan_seed,
                                                .notes_reads = map->settings.when_full == WhenFull::evict});
}

std::unique_ptr<Replica> PartitionTable::make_replica(PartitionId partition,
                                                      std::unique_ptr<PartitionStorage> storage) {
  if (!storage) storage = open_storage(partition);
  replica::ReplicaOptions options;
  options.indexed_keys = std::min(kIndexedKeys / size_, kMostIndexedKeysOfPartition);
  options.limit_factor = limit_factor_;
  options.chunk_bytes = chunk_bytes();
  options.max_value_bytes = parts_.max_value_bytes;
  options.journal_budget = &journal_budget_;
  options.record_budget = &record_budget_;
  options.flat_collection_bytes = parts_.flat_collection_bytes;
  options.erase_budget = &erase_budget_;
  options.shares_keys = &shares_keys_;
  options.patched_memory = &patched_memory_;
  options.catch_up_memory = &catch_up_memory_;
  options.transaction_memory = parts_.transaction_memory;
  options.indexes = indexes_.prefixes.empty() ? nullptr : &indexes_;
  options.scan_meter = &scan_meter_;
  options.large_values = parts_.large_values;
  options.scan_seed = map()->settings.scan_seed;
  options.grace = 2 * std::chrono::milliseconds(map()->settings.lease_ms);
  options.overdue_after = 5 * std::chrono::milliseconds(map()->settings.lease_ms);  // failover 3, renewal 2
  auto replica = std::make_unique<Replica>(partition, std::move(storage), *this, options);
  replica->note_written_keys(notes_written_keys_);
  replica->set_min_copies(map()->copies.minimum);
  return replica;
}

void PartitionTable::sweep_caches() {
  if (record_budget_.used_bytes == 0 && !erase_budget_.is_tight()) return;
  for_each_slot([sweeps_erases = erase_budget_.is_tight()](PartitionId, PartitionSlot& slot) {
    if (!slot.replica) return;
    if (sweeps_erases) slot.replica->erases().sweep();
    slot.replica->records().sweep();
  });
}

void PartitionTable::note_written_keys(bool note) {
  notes_written_keys_ = note;
  for_each_slot([note](PartitionId, PartitionSlot& slot) {
    if (slot.replica) slot.replica->note_written_keys(note);
  });
}

std::unique_ptr<Replica> PartitionTable::give_up(PartitionId partition, PartitionSlot& slot) {
  parts_.drops.announce(id_, partition);
  unreported_.add(partition);
  return std::move(slot.replica);
}

/// Closes the replica and drops its entries. Call this without the slot's lock: closing may wait for a running handler,
/// and dropping a large partition takes long. Pending storage calls get no answer, because nobody needs their results.
void PartitionTable::close_and_drop(PartitionId partition, std::unique_ptr<Replica> replica) {
  if (!replica) return;
  replica.reset();
  // Otherwise a crash could keep the drop but lose its map, and a forced recovery would expect the partition here.
  parts_.drops.drop_after_barrier(id_, partition);
}

/// Destroys each replica after the unlock, because the replica's destructor waits for handlers that need the lock.
void PartitionTable::close_replicas() {
  for (PartitionId partition = 0; partition < size_; ++partition)
    with_slot(partition, [](PartitionSlot& slot) { return std::move(slot.replica); }).reset();
}

void PartitionTable::pause() {
  is_paused_ = true;
  // A thread that read the flag earlier may still hold a slot's lock. Lock each slot once to wait for such threads.
  step_primaries(std::mem_fn(&PrimaryRole::send_readers_back));
}

void PartitionTable::resume() {
  is_paused_ = false;
  rerun_all_parked();
}

void PartitionTable::forget_parked(Function<bool(OperationId)> has_ended) {
  if (!has_parked_operations_.exchange(false)) return;
  for_each_slot([&](PartitionId, PartitionSlot& slot) {
    std::vector<OperationId>& ids = slot.parked.operations;
    std::erase_if(ids, [&](OperationId id) { return has_ended(id); });
    if (2 * ids.size() < ids.capacity()) ids.shrink_to_fit();
    if (!ids.empty()) has_parked_operations_ = true;
  });
}

void PartitionTable::rerun_all_parked() {
  for (PartitionId partition = 0; partition < size_; ++partition)
    rerun_parked(partition);
}

struct PartitionTable::Subject {
  wire::PrefetchTarget target{};
  bool is_for_primary = true;
  bool may_write = true;
  bool has_locked = false;
};

void PartitionTable::expect(std::span<const std::string_view> keys) noexcept {
  base::SmallVector<Subject, kMostExpected> subjects;
  for (const std::string_view key : keys.first(std::min(keys.size(), kMostExpected)))
    subjects.push_back({{partition_of(key), key}});
  fetch_ahead(subjects);
}

void PartitionTable::expect_frames(std::span<const Frame> frames) noexcept {
  base::SmallVector<Subject, kMostExpected> subjects;
  for (const Frame& frame : frames) {
    if (subjects.size() == kMostExpected) break;
    const wire::MessageType type{frame.type};
    const auto target = wire::peek_subject(frame.type, frame.payload);
    if (target && target->partition < size_)
      subjects.push_back({*target, type != wire::MessageType::stream_piece, type != wire::MessageType::get});
  }
  if (!subjects.empty()) fetch_ahead(subjects);
}

/// Prefetches the memory for at most kMostExpected subjects. Holds the locks of their slots during all steps. Skips a
/// slot that another thread has locked, because a hint is not worth a wait.
void PartitionTable::fetch_ahead(std::span<Subject> subjects) noexcept {
  for (const Subject& subject : subjects)
    base::fetch(&slots_[subject.target.partition], base::kCacheLine);
  base::SmallVector<Replica::Expected, kMostExpected> batch;
  std::bitset<512> may_be_held;  // a filter that saves most searches
  for (Subject& subject : subjects) {
    const PartitionId partition = subject.target.partition;
    const auto holds = [partition](const Subject& one) { return one.has_locked && one.target.partition == partition; };
    LockedSlot& locked = slots_[partition];
    if (!may_be_held[partition % may_be_held.size()] || std::ranges::none_of(subjects, holds)) {
      if (!locked.mutex.try_lock()) continue;
      may_be_held[partition % may_be_held.size()] = subject.has_locked = true;
    }
    if (!locked.slot.replica) continue;
    if (subject.is_for_primary == (locked.slot.primary == self())) {
      batch.push_back({locked.slot.replica.get(), subject.is_for_primary, subject.may_write, {subject.target.key}});
    } else if (subject.is_for_primary && locked.slot.rounds_to_ask != 0) {
      // A backup forwards all requests but reads.
      batch.push_back({locked.slot.replica.get(), false, false, {subject.target.key}});
    }
  }
  Replica::expect(batch);
  for (const Subject& subject : subjects) {
    if (subject.has_locked) slots_[subject.target.partition].mutex.unlock();
  }
}

}  // namespace dht::node
