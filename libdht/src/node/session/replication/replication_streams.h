// ReplicationStreams: carries changes from this node's primaries to their followers, and acknowledgements back.
//
// Thread rule: all methods may be called from any thread, except those marked "on the strand".
#pragma once

#include <atomic>
#include <map>
#include <set>
#include <string_view>

#include <dht/scheduler.h>
#include <dht/types.h>

#include "base/mutex.h"
#include "node/session/replication/backup_progress.h"
#include "node/session/table/copy_origins.h"
#include "node/session/table/partition_set.h"
#include "node/session/table/partition_table.h"
#include "node/session/table/session_host.h"
#include "wire/stream.h"

namespace dht::node {

class ReplicationStreams {
 public:
  ReplicationStreams(PartitionTable& table, CopyOrigins& origins, Transport& transport, SessionHost& host)
      : table_(table), origins_(origins), transport_(transport), host_(host) {}

  /// Queues the pieces in `effects`. Call this under the slot's lock.
  void send_pieces(PartitionSlot& slot, ReplicaActions& effects);
  /// See `Transport::is_congested`.
  bool has_congested_backup(PartitionId partition) const;
  void send_ack(LinkId link, const wire::StreamAck& ack);
  /// Returns false if the piece is malformed.
  bool on_piece(const LinkInfo& from, std::string_view payload);
  /// Refuses a piece from a member of a cluster that this node has left.
  void refuse_piece(const LinkInfo& from, std::string_view payload);
  void on_ack(const Peer& peer, std::string_view payload);
  /// Tells all replicas that their streams to `follower` are broken, because the connection has ended.
  void on_broken(NodeId follower);

  /// Begins broken streams to backups again, and reports to the leader the backups that make writes wait. Called often,
  /// on the strand. `disk_allowance` is `MembershipView::disk_allowance`.
  void check(Instant now, Duration disk_allowance);
  /// True if a primary may wait for a follower, so that `check` has something to do.
  bool awaits_followers() const noexcept { return awaits_followers_; }
  /// The followers that the last `check` has found silent. On the strand.
  const std::set<NodeId>& silent_followers() const noexcept { return silent_followers_; }
  /// Like `PartitionTable::step_primaries`, for steps after which a primary may wait for a follower.
  void step_primaries(PartitionTable::PrimaryStep step);

 private:
  SendResult send_piece(NodeId follower, const wire::StreamPiece& piece);
  bool may_learn(const PartitionSlot& slot, const wire::StreamId& stream) const;
  /// If `backup` was out of reach, tells all primaries that it answers again.
  void end_absence_of(NodeId backup);
  void step_primary(PartitionId partition, PartitionTable::PrimaryStep& step);
  void watch_followers(PartitionId partition);

  PartitionTable& table_;
  CopyOrigins& origins_;
  Transport& transport_;
  SessionHost& host_;
  std::set<NodeId> silent_followers_;
  BackupProgress progress_;
  PartitionSet awaiting_{table_.size()};  ///< the primaries that may wait for a follower
  std::atomic<bool> awaits_followers_ = false;
  std::atomic<bool> has_absent_backups_ = false;
  base::Mutex mutex_;
  std::set<NodeId> absent_backups_ DHT_GUARDED_BY(mutex_);  ///< durable backups that `check` found out of reach
};

}  // namespace dht::node
