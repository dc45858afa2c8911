// Helpers for the tests of replicas. SlowStorage completes its calls when the test says so. Host owns a replica and
// keeps its effects.
//
// Thread rule: one thread; nothing here waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/storage.h>

#include "replica/changes.h"
#include "replica/replica.h"
#include "replica/replica_runner.h"

namespace dht::replica::testing {

/// Decides how the calls of a SlowStorage complete, and holds those that have not.
class Disk {
 public:
  bool slow = false;          ///< whether further calls complete later
  bool early_effect = false;  ///< whether a slow call takes effect when it is made, or when it completes
  std::error_code error;      ///< further calls fail with it, if it is set, and change nothing
  bool durable = false;       ///< whether the disk keeps the state, and makes syncs wait until `sync`
  bool sync_fails = false;
  bool stages_copies = false;
  std::string state;  ///< the last one that was stored, or that of a former run
  /// Disks with the same order, other than zero, can be compared, as long as all entries fit into one chunk.

  std::size_t waiting() const { return waiting_.size(); }
  void hold(Function<void()> completion) { waiting_.push_back(std::move(completion)); }
  /// Completes one waiting call. The oldest one has place 0.
  void complete(std::size_t place = 0) {
    REQUIRE(place < waiting_.size());
    auto completion = std::move(waiting_[place]);
    waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(place));
    completion();
  }
  /// Completes all waiting calls, and those that come meanwhile.
  void complete_all() {
    while (!waiting_.empty())
      complete();
  }
  /// Forgets the waiting calls: their storage is gone.
  void forget() { waiting_.clear(); }

  static Disk durable_with(std::string_view state) {
    Disk disk;
    disk.durable = true;
    disk.state = state;
    return disk;
  }
  std::size_t waiting_syncs() const { return syncs_.size(); }
  void hold_sync(Function<void()> completion) { syncs_.push_back(std::move(completion)); }
  /// Completes the syncs that wait, and not those that come meanwhile.
  void sync() {
    for (auto& completion : std::exchange(syncs_, {}))
      completion();
  }

 private:
  std::deque<Function<void()>> waiting_;
  std::deque<Function<void()>> syncs_;
};

/// A memory storage whose calls complete as the disk decides. The disk must outlive it.
class SlowStorage final : public PartitionStorage {
 public:
  explicit SlowStorage(Disk& disk)
      : memory_(make_memory_storage()), inner_(memory_->open({ClusterId{1}, 0}, {.notes_reads = true})), disk_(disk) {}

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    return complete<StorageReadResult>([this, key = std::string(key)] { return *inner_->get(key, nullptr); },
                                       std::move(later));
  }
  std::optional<StorageReadResult> get_from_memory(std::string_view key) override { return inner_->get(key, nullptr); }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    if (disk_.error) return failure<StorageWriteResult>(disk_.error);
    if (disk_.durable) disk_.state = state;
    return complete<StorageWriteResult>(
        [this, copies = wire::Changes(changes)] { return *inner_->apply(ChangeViews(copies), {}, nullptr); },
        std::move(later));
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    return complete<StorageScanResult>([this, from, max_bytes] { return *inner_->scan(from, max_bytes, nullptr); },
                                       std::move(later));
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override {
    return complete<StorageScanResult>(
        [this, up_to_ms, most] { return *inner_->scan_expired(up_to_ms, most, nullptr); }, std::move(later));
  }
  std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes,
                                               StorageScanHandler later) override {
    return complete<StorageScanResult>(
        [this, from, max_bytes] { return *inner_->scan_unread(from, max_bytes, nullptr); }, std::move(later));
  }
  std::uint64_t next_expiry_ms() const noexcept override { return inner_->next_expiry_ms(); }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override {
    return complete<StorageWriteResult>([this] { return *inner_->drop(nullptr); }, std::move(later));
  }
  std::optional<StorageWriteResult> sync(SyncPurpose, StorageWriteHandler later) override {
    if (!disk_.durable) return StorageWriteResult{};
    disk_.hold_sync([this, later = std::move(later)]() mutable {
      later(disk_.sync_fails ? StorageWriteResult{Errc::corrupt} : StorageWriteResult{});
    });
    return std::nullopt;
  }
  StorageStatistics statistics() const override { return inner_->statistics(); }
  bool is_durable() const noexcept override { return disk_.durable; }
  std::string state() const override { return disk_.state; }
  bool expect_chunk() noexcept override { return disk_.stages_copies; }

 private:
  template <typename Result>
  std::optional<Result> complete(Function<Result()> call, Function<void(Result)> later) {
    if (disk_.error) call = [error = disk_.error] { return failure<Result>(error); };
    if (!disk_.slow) return call();
    std::optional<Result> early;
    if (disk_.early_effect) early = call();
    disk_.hold([call = std::move(call), early = std::move(early), later = std::move(later)]() mutable {
      later(early ? std::move(*early) : call());
    });
    return std::nullopt;
  }
  template <typename Result>
  static Result failure(std::error_code error) {
    Result failed{};
    failed.error = error;
    return failed;
  }

  std::unique_ptr<Storage> memory_;  // outlives what it opened
  std::unique_ptr<PartitionStorage> inner_;
  Disk& disk_;
};

/// All entries of a storage that completes inline.
inline std::map<std::string, StoredEntry> contents(PartitionStorage& storage) {
  std::map<std::string, StoredEntry> entries;
  for (ScanCursor cursor = 0; cursor != kScanEnd;) {
    auto chunk = storage.scan(cursor, 1024, nullptr)->chunk;
    for (ScannedEntry& entry : chunk.entries)
      entries.insert_or_assign(std::move(entry.key), std::move(entry.entry));
    cursor = chunk.next;
  }
  return entries;
}

/// The answer to an operation. In the end `calls` must be one.
template <typename Outcome>
struct Answer {
  int calls = 0;
  Outcome outcome;

  bool is_there() const { return calls > 0; }
  std::error_code error() const {
    REQUIRE(calls == 1);
    return outcome.error;
  }
};
using ReadAnswer = std::shared_ptr<Answer<ReadOutcome>>;  // shared by the test and the handler
using WriteAnswer = std::shared_ptr<Answer<WriteOutcome>>;
using TransactionAnswer = std::shared_ptr<Answer<TransactionOutcome>>;
struct Done {
  std::error_code error;
};
using DoneAnswer = std::shared_ptr<Answer<Done>>;
using ScanAnswer = std::shared_ptr<Answer<StorageScanResult>>;

/// Owns a replica, as a node does. Calls the handlers, and keeps pieces and acknowledgements for the test.
class Host final : public ReplicaRunner {
 public:
  explicit Host(ReplicaOptions options = {}) : Host(std::make_unique<SlowStorage>(disk), options) {}
  /// With a durable storage, on which a former run has left `state`.
  explicit Host(std::string_view state, ReplicaOptions options = {})
      : Host(std::make_unique<SlowStorage>(disk), options, Disk::durable_with(state)) {}

  static constexpr PartitionId kPartition = 0;
  Disk disk;  // before the replica, whose storage uses it
  std::deque<ReplicaActions::Piece> pieces;
  std::deque<wire::StreamAck> acks;
  bool gives_chunks = true;  ///< gives each chunk at once; otherwise the test gives them
  std::deque<ReplicaActions::ChunkRequest> chunk_asks;
  int reports = 0;   ///< how often the replica had something new to report
  int openings = 0;  ///< how often it began to serve
  std::uint64_t wall_ms = 1000;
  std::uint64_t now_ms = 10'000;     ///< the cluster's time
  std::uint64_t correction_ms = 0;   ///< how far a leader has set the cluster's time ahead of `now_ms`
  std::uint64_t lease_since_ms = 0;  ///< since when the host has a lease
  std::uint64_t uncertainty_ms = 0;
  bool has_room = true;                 ///< for the changes of a copy
  std::vector<std::string> noted_keys;  ///< see `Replica::note_written_keys`

  Replica& replica() { return replica_; }
  PrimaryRole& primary() {
    REQUIRE(replica_.primary() != nullptr);
    return *replica_.primary();
  }

  void reenter(PartitionId partition, Step step) override {
    REQUIRE(partition == kPartition);
    in_step([&](ReplicaActions& effects) { step(replica_, effects); });
  }

  bool admits_to_copy(const PartitionCopy&, const wire::Changes& changes) override {
    return has_room || changes.empty();
  }

  bool has_spare_room(std::uint64_t) override { return has_room; }

  void serve(Epoch epoch, const std::vector<LearnerRecord>& learners = {}) {
    in_step([&](ReplicaActions& effects) {
      replica_.serve({.epoch = epoch, .primary_term = epoch, .learners = learners}, effects);
    });
  }
  void configure(const std::vector<LearnerRecord>& learners) {
    configure_as({.epoch = replica_.epoch(), .primary_term = replica_.primary_term(), .learners = learners});
  }
  void serve_as(const PartitionRecord& record) {
    in_step([&](ReplicaActions& effects) { replica_.serve(record, effects); });
  }
  void configure_as(const PartitionRecord& record) {
    as_primary([&](ReplicaActions& effects) { primary().configure(record, effects); });
  }
  void back_up(const PartitionRecord& record, bool is_primary_down = false) {
    in_step([&](ReplicaActions& effects) { replica_.back_up(record, is_primary_down, effects); });
  }
  void begin_empty_backup(const PartitionRecord& record) {
    in_step([&](ReplicaActions& effects) { replica_.begin_empty_backup(record, effects); });
  }
  void restart_stopped(const PartitionRecord& record) {
    in_step([&](ReplicaActions& effects) { replica_.restart_stopped(record, effects); });
  }
  void depose() {
    in_step([&](ReplicaActions& effects) { replica_.depose(effects); });
  }
  void keep_without_role() {
    in_step([&](ReplicaActions& effects) { replica_.keep_without_role(effects); });
  }
  std::vector<NodeId> check_followers(Instant now, Duration patience) {
    std::vector<NodeId> missing;
    as_primary(
        [&](ReplicaActions& effects) { missing = primary().followers().check_followers(now, patience, effects); });
    return missing;
  }
  void on_backup_down(NodeId backup, bool may_return) {
    as_primary([&](ReplicaActions& effects) { primary().on_backup_down(backup, may_return, effects); });
  }
  void on_backup_up(NodeId backup) {
    as_primary([&](ReplicaActions& effects) { primary().followers().on_backup_up(backup, effects); });
  }
  void stop(Epoch epoch) {
    as_primary([&](ReplicaActions& effects) { primary().stop(epoch, effects); });
  }

  OperationTime time() const {
    return {wall_ms,
            {now_ms + correction_ms,
             {std::chrono::milliseconds(now_ms)},
             {std::chrono::milliseconds(lease_since_ms)},
             uncertainty_ms}};
  }

  /// Reads `key`. With `changed_from` the read waits for a change, for a second of the cluster's time.
  ReadAnswer get(std::string_view key, std::optional<Version> changed_from = {}) {
    auto answer = std::make_shared<Answer<ReadOutcome>>();
    in_step([&](ReplicaActions& effects) {
      GetHandler handler = [answer](std::error_code error, std::optional<Entry> entry) {
        ++answer->calls;
        answer->outcome = {error, std::move(entry)};
      };
      const ReadRequest request{.key = key, .changed_from = changed_from, .until_ms = now_ms + 1000};
      auto outcome = primary().keys().get(request, time().cluster, handler, effects);
      REQUIRE(static_cast<bool>(handler) == outcome.has_value());  // taken only if the answer comes later
      if (outcome) handler(outcome->error, std::move(outcome->entry));
    });
    return answer;
  }
  WriteAnswer write(const WriteRequest& request, const WriteOptions& options = {}) {
    auto answer = std::make_shared<Answer<WriteOutcome>>();
    in_step([&](ReplicaActions& effects) {
      WriteHandler handler = [answer](std::error_code error, WriteResult result) {
        ++answer->calls;
        answer->outcome = {error, result};
      };
      const auto outcome = primary().keys().write(request, options, time(), handler, effects);
      REQUIRE(static_cast<bool>(handler) == outcome.has_value());
      if (outcome) handler(outcome->error, outcome->result);
    });
    return answer;
  }
  TransactionAnswer transact(const std::vector<TransactionStep>& steps) {
    auto answer = std::make_shared<Answer<TransactionOutcome>>();
    in_step([&](ReplicaActions& effects) {
      TransactionHandler handler = [answer](std::error_code error, TransactionResult result) {
        ++answer->calls;
        answer->outcome = {error, std::move(result)};
      };
      auto outcome = primary().transactions().transact(steps, time(), handler, effects);
      REQUIRE(static_cast<bool>(handler) == outcome.has_value());
      if (outcome) handler(outcome->error, std::move(outcome->result));
    });
    return answer;
  }
  /// Ends entries that have expired. Returns true if there may be more.
  bool end_expired(std::size_t most = 100) {
    bool has_more = false;
    in_step([&](ReplicaActions& effects) { has_more = primary().transactions().end_expired(time(), most, effects); });
    return has_more;
  }
  Eviction evict(std::size_t most_bytes = 1'000'000) {
    Eviction eviction{.ends_pass = true};
    as_primary([&](ReplicaActions& effects) { eviction = primary().evict(most_bytes, effects); });
    return eviction;
  }
  WriteAnswer put(std::string_view key, std::string_view value, const Precondition& precondition = {}) {
    return write({WriteRequest::Kind::put, key, value}, {.precondition = precondition});
  }
  WriteAnswer erase(std::string_view key, const Precondition& precondition = {}) {
    return write({WriteRequest::Kind::erase, key, {}}, {.precondition = precondition});
  }
  WriteAnswer put_for(std::string_view key, std::string_view value, Ttl ttl) {
    return write({WriteRequest::Kind::put, key, value}, {.ttl = ttl});
  }
  DoneAnswer merge(wire::MergeBatch batch) {
    return done([&](DoneHandler handler, ReplicaActions& effects) {
      primary().joins().merge(std::move(batch), time(), std::move(handler), effects);
    });
  }
  DoneAnswer drop_copies(ClusterId cluster) {
    return done([&](DoneHandler handler, ReplicaActions& effects) {
      primary().joins().drop_copies(cluster, std::move(handler), effects);
    });
  }
  ScanAnswer scan(ScanCursor from = 0, std::size_t max_bytes = 1024) {
    auto answer = std::make_shared<Answer<StorageScanResult>>();
    in_step([&](ReplicaActions& effects) {
      StorageScanHandler handler = [answer](StorageScanResult scanned) {
        ++answer->calls;
        answer->outcome = std::move(scanned);
      };
      auto scanned = primary().keys().scan(from, max_bytes, handler, effects, time().cluster);
      REQUIRE(static_cast<bool>(handler) == scanned.has_value());
      if (scanned) handler(std::move(*scanned));
    });
    return answer;
  }
  void mark_copy(std::string_view key, Version version, ClusterId cluster) {
    in_step([&](ReplicaActions& effects) { primary().joins().mark_copy(key, version, cluster, effects); });
  }

  void on_ack(NodeId learner, const wire::StreamAck& ack) {
    as_primary([&](ReplicaActions& effects) { primary().on_ack(learner, ack, effects); });
  }
  void on_follower_unreachable(NodeId follower) {
    as_primary([&](ReplicaActions& effects) { primary().followers().on_follower_unreachable(follower, effects); });
  }
  void on_piece(wire::StreamPiece piece) {
    in_step([&](ReplicaActions& effects) { replica_.on_piece(std::move(piece), effects); });
  }

  /// Gives chunks until no copy asks for one.
  void give_chunks() {
    while (!chunk_asks.empty()) {
      const auto ask = chunk_asks.front();
      chunk_asks.pop_front();
      give_chunk(ask);
    }
  }
  void give_chunk(const ReplicaActions::ChunkRequest& ask) {
    as_primary([&](ReplicaActions& effects) { primary().chunks().give_chunk(ask, effects); });
  }

  /// All entries, even if the disk is slow or fails.
  std::map<std::string, StoredEntry> entries() {
    const bool was_slow = std::exchange(disk.slow, false);
    const auto was_failing = std::exchange(disk.error, {});
    auto found = contents(storage_);
    disk.slow = was_slow;
    disk.error = was_failing;
    return found;
  }
  std::string value(const std::string& key) {
    const auto all = entries();
    const auto found = all.find(key);
    return found == all.end() ? "(none)" : std::string(found->second.value.view());
  }

 private:
  Host(std::unique_ptr<SlowStorage> storage, ReplicaOptions options, Disk first = {})
      : disk(std::move(first)), storage_(*storage), replica_(kPartition, std::move(storage), *this, options) {}

  template <typename Body>
  void in_step(Body body) {
    REQUIRE(!in_step_);  // the owner's lock is not recursive
    in_step_ = true;
    ReplicaActions effects;
    body(effects);
    if (effects.opened) primary().expiry().begin_grace(time().cluster.at);
    in_step_ = false;
    carry_out(effects);
  }
  /// As in a node, the step is left out in another role.
  template <typename Body>
  void as_primary(Body body) {
    if (replica_.primary() != nullptr) in_step(body);
  }
  template <typename Body>
  DoneAnswer done(Body body) {
    auto answer = std::make_shared<Answer<Done>>();
    in_step([&](ReplicaActions& effects) {
      body(
          [answer](std::error_code error) {
            ++answer->calls;
            answer->outcome.error = error;
          },
          effects);
    });
    return answer;
  }
  void carry_out(ReplicaActions& effects) {
    for (const auto& written : effects.written_keys)
      noted_keys.push_back(written.key);
    for (auto& read : effects.reads)
      read.handler(read.outcome.error, std::move(read.outcome.entry));
    for (auto& write : effects.writes)
      write.handler(write.outcome.error, write.outcome.result);
    for (auto& transaction : effects.transactions)
      transaction.handler(transaction.outcome.error, std::move(transaction.outcome.result));
    for (auto& finished : effects.done)
      finished.handler(finished.error);
    for (auto& scan : effects.scans)
      scan.handler(std::move(scan.scanned));
    for (auto& piece : effects.pieces)
      pieces.push_back(std::move(piece));
    chunk_asks.insert(chunk_asks.end(), effects.chunk_asks.begin(), effects.chunk_asks.end());
    if (effects.ack) acks.push_back(*effects.ack);
    if (effects.report_changed || effects.learner_is_level) ++reports;
    if (effects.opened) ++openings;
    if (gives_chunks) give_chunks();
  }

  bool in_step_ = false;
  SlowStorage& storage_;  ///< the replica's
  Replica replica_;
};

inline constexpr NodeId kLearner{7};

/// Delivers the pieces and acknowledgements between a primary and its one learner, until neither has any.
inline void deliver(Host& primary, Host& learner, NodeId learner_id = kLearner) {
  while (!primary.pieces.empty() || !learner.acks.empty()) {
    if (!primary.pieces.empty()) {
      auto piece = std::move(primary.pieces.front());
      primary.pieces.pop_front();
      if (piece.follower == learner_id) learner.on_piece(std::move(piece.piece));
    }
    if (!learner.acks.empty()) {
      const auto ack = learner.acks.front();
      learner.acks.pop_front();
      primary.on_ack(learner_id, ack);
    }
  }
}

}  // namespace dht::replica::testing
