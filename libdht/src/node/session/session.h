// ClusterSession: this node's part in one cluster. A joining node has a second session, for the cluster that it is
// joining. The session owns the classes that do the work, passes frames and the effects of replicas to them, and ends
// them together.
//
// Thread rule: see each part. The session's own methods run on the strand, except those for frames.
#pragma once

#include <memory>
#include <set>
#include <vector>

#include "node/session/copy_sender.h"
#include "node/session/evictor.h"
#include "node/session/expiry_sweep.h"
#include "node/session/join_source.h"
#include "node/session/journal_sweep.h"
#include "node/session/map_follower.h"
#include "node/session/partition_hold.h"
#include "node/session/peer_server.h"
#include "node/session/request_router.h"

namespace dht::node {

class ClusterSession final : private EffectRunner {
 public:
  ClusterSession(const SessionParts& parts, ClusterMapPtr map) : parts_(parts), table_(parts_, std::move(map), *this) {}
  ~ClusterSession() { table_.close_replicas(); }
  ClusterSession(const ClusterSession&) = delete;
  ClusterSession& operator=(const ClusterSession&) = delete;

  ClusterId cluster() const noexcept { return table_.cluster(); }
  ClusterMapPtr map() const { return table_.map(); }
  PartitionTable& table() noexcept { return table_; }
  RequestRouter& requests() noexcept { return requests_; }
  Forwarder& forwarder() noexcept { return forwarder_; }
  PeerServer& peers() noexcept { return peers_; }
  ReplicationStreams& streams() noexcept { return streams_; }
  CopySender& copies() noexcept { return copies_; }
  ExpirySweep& expiry() noexcept { return expiry_; }
  JournalSweep& journals() noexcept { return journals_; }
  PartitionHold& hold() noexcept { return hold_; }
  Evictor& evictor() noexcept { return evictor_; }
  RetainedCopies& retained() noexcept { return retained_; }
  MapFollower& follower() noexcept { return follower_; }
  JoinSource& join_source() noexcept { return join_source_; }
  CopyOrigins& origins() noexcept { return origins_; }

  // Frames from peers, except control messages.
  void on_request(const LinkInfo& from, Frame frame);
  void on_reply(const Peer& peer, Lane lane, Frame frame);
  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason);

  /// Tries again what had to wait. Called every few milliseconds while `has_put_off` is true.
  void retry();
  bool has_put_off() const;
  NodeReport report();
  /// See `MembershipCallbacks::unresponsive_peers`.
  std::set<NodeId> unresponsive_peers(Instant now);
  /// Logs how many conflicts in joins could not be decided for certain, because a clock was wrong. Does nothing while
  /// their number still grows.
  void log_merge_doubts();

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
  void add_to_metrics(const ReplicaActions& effects);

  const SessionParts parts_;
  PartitionTable table_;
  CopyOrigins origins_;
  RetryList retries_{table_};
  Forwarder forwarder_{table_, retries_};
  RequestRouter requests_{table_, forwarder_, retries_};
  PeerServer peers_{table_, origins_};
  ReplicationStreams streams_{table_, origins_};
  CopySender copies_{table_, streams_};
  ExpirySweep expiry_{table_};
  JournalSweep journals_{table_};
  PartitionHold hold_{table_, expiry_};
  Evictor evictor_{table_};
  RetainedCopies retained_{table_};
  MapFollower follower_{table_, forwarder_, copies_, retained_};
  JoinSource join_source_{table_};
  std::unique_ptr<Scheduler::Timer> drain_timer_;

  base::Mutex mutex_;
  replica::ClockSkewConflicts doubts_ DHT_GUARDED_BY(mutex_);  ///< not logged yet
  replica::ClockSkewConflicts last_doubts_;                    ///< `doubts_` at the last call of `log_merge_doubts`
};

}  // namespace dht::node
