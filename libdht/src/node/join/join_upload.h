// JoinUpload: copies the entries of a node's own table into the cluster that it joins.
// See "Joining: copy, pause, switch" in internals/membership.md.
//
// Unless conflicts are allowed, a first scan only lets the target compare the entries with its own.
//
// Entries go in numbered batches to the primaries of the target cluster, one batch at a time for each partition. The
// target applies each number only once, so a batch can be sent again if its outcome is unknown. During the copy,
// clients still use this node's table. The keys that they write are copied again, in rounds, until few keys are left.
// `finish` copies the last keys while the clients wait.
//
// An erased key leaves no entry with its last version. So `finish` also raises the target's clocks to this table's, and
// the target gives none of these versions again.
//
// A join with a JoinPrecondition copies no entry. `finish` checks the precondition instead, because no client can write
// any more at that time.
//
// If the join fails, `undo` marks the acknowledged entries as copies of the target's entries. So a later join does not
// replace newer entries of the target with these copies.
//
// Thread rule: on the strand. Handlers on other threads post their work there.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <dht/membership.h>
#include <dht/scheduler.h>

#include "node/session/operations/operation_table.h"
#include "node/session/session.h"

namespace dht::node {

class JoinUpload {
 public:
  /// `own` is the session with this node's table, `target` the session in the cluster to join. `step_timeout` limits
  /// the time for a batch.
  JoinUpload(Scheduler& scheduler, OperationTable& operations, ClusterSession& own, ClusterSession& target,
             const JoinCopyOptions& options, Duration step_timeout);
  ~JoinUpload();
  JoinUpload(const JoinUpload&) = delete;
  JoinUpload& operator=(const JoinUpload&) = delete;

  /// Begins to copy. Calls `ready` when only few keys are left to copy.
  void start(StatusHandler ready);
  /// Copies the last entries to the target, then calls `done`. This node's own table must be paused before.
  /// `has_served` is false if that table has never taken clients, so that none knows a version that it has given.
  void finish(bool has_served, StatusHandler done);
  /// Call this if the join has failed. Marks the acknowledged entries in `own`, then calls `done`. Call nothing else on
  /// this object afterwards.
  void undo(Function<void()> done);

 private:
  struct Batch {
    PartitionId source = 0;
    bool from_scan = false;
    std::size_t bytes = 0;
    std::vector<wire::Change> changes{};
    Version replaced = 0;  ///< see wire::MergeBatch
  };
  struct Target {
    std::uint64_t number = 0;
    std::deque<Batch> waiting{};  ///< the first batch is in flight

    /// True if that batch is only compared. `phase_` cannot tell, because a failure ends the phase before the answer.
    bool is_checking() const noexcept { return number == 0; }
  };
  struct Acknowledged {
    std::string key;
    Version version = 0;
    ClusterId copy_of{};
  };
  /// One partition of this node's table: the progress of its scan, and the entries that the target has acknowledged.
  struct Source {
    Version at_beginning = 0;  ///< the partition's last version before written keys were noted
    Version at_start = 0;      ///< the partition's last version when its scan began
    std::size_t unacknowledged = 0;
    bool scanned = false;
    std::vector<Acknowledged> acknowledged{};  ///< needed only until `is_complete`

    /// True if every entry up to version `at_start` has been acknowledged.
    bool is_complete() const noexcept { return scanned && unacknowledged == 0; }
  };
  enum class Phase { checking, scanning, rounds, verifying, finishing, raising_clocks, dropping, done };

  void begin_copy();
  bool is_scanning() const noexcept {
    return phase_ == Phase::checking || phase_ == Phase::scanning || phase_ == Phase::verifying;
  }
  void verify_precondition();
  void refuse_used_table();
  void refuse(const Batch& conflicting);
  void scan_on();
  void on_scanned(PartitionId source, std::error_code error, ScanChunk chunk);
  void begin_round();
  void read_written(const std::string& key, Version before);
  void copy_written(const std::string& key, Version before, std::error_code error, std::optional<StoredEntry> entry);
  void add(PartitionId target, Batch batch);
  void send_next(PartitionId target);
  bool waits_for_room(PartitionId target);
  void on_batch_done(PartitionId target, std::error_code error);
  void note_acknowledged(const Batch& batch);
  std::uint64_t in_target_time(std::uint64_t expires_at_ms) const noexcept;
  void next_step();
  void raise_clocks();
  void drop_copies();
  template <typename Kind>
  void submit(Kind request, PartitionId target, std::function<void(std::error_code)> done);
  void mark_next(PartitionId source, ScanCursor from);
  void mark_scanned(PartitionId source, const StorageScanResult& scanned);
  std::size_t most_tree_bytes() const noexcept;
  bool is_too_new(const StoredEntry& entry) const noexcept;
  void refuse_tree(const std::string& key);
  void fail(std::error_code error);
  void end(Status status);

  const NodeId attempt_;  ///< the target counts the batches of this join under this id
  Scheduler& scheduler_;
  OperationTable& operations_;
  ClusterSession& own_;
  ClusterSession& target_;
  const JoinCopyOptions options_;
  const Duration step_timeout_;

  Phase phase_ = Phase::checking;
  bool has_served_ = true;
  bool scan_under_way_ = false;
  PartitionId next_source_ = 0;
  ScanCursor cursor_ = 0;
  std::size_t reads_under_way_ = 0;
  std::size_t drops_under_way_ = 0;
  std::size_t batches_under_way_ = 0;  ///< sent and waiting batches
  std::size_t bytes_under_way_ = 0;
  int rounds_ = 0;
  std::vector<Source> sources_;
  std::vector<PartitionId> refused_;      ///< the targets whose batches wait for room
  std::optional<Instant> refused_since_;  ///< no batch has succeeded since
  std::unique_ptr<Scheduler::Timer> room_timer_;
  std::vector<Target> targets_;
  /// For each key written after `start`: the last version sent to the target, and the last version that the target has
  /// acknowledged.
  std::map<std::string, Version> sent_writes_;
  std::map<std::string, Version> acknowledged_writes_;
  Function<void()> undone_;
  StatusHandler handler_;
  std::unique_ptr<Scheduler::Timer> drain_timer_;
  /// Handlers have weak pointers to `alive_`. On the strand, each handler first checks that this object still exists.
  std::shared_ptr<JoinUpload*> alive_;
};

}  // namespace dht::node
