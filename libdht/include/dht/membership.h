// Membership: keeps a node's newest cluster map and its lease, and lets the node join and leave clusters.
//
// Implementations: `make_cluster_membership` (dht/cluster_membership.h), the default of Node, in which a leader changes
// the map and the members send it heartbeats; and `make_static_membership`, a fixed list of nodes.
//
// Thread rule: `fall_silent`, `on_request`, `on_reply` and `on_broken` are called on the node's scheduler. `start` and
// `stop` are called by the node's constructor and destructor. All other methods may be called from any thread. The
// MembershipCallbacks is called on the node's scheduler, one call at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/defaults.h>
#include <dht/error.h>
#include <dht/function.h>
#include <dht/integrity.h>
#include <dht/scheduler.h>
#include <dht/space.h>
#include <dht/storage.h>
#include <dht/symptom.h>
#include <dht/transport.h>
#include <dht/types.h>

namespace dht {

using StatusHandler = Function<void(Status)>;

/// The last change in a copy of a partition: its number, and the term of the primary that numbered it. Of two copies
/// the one with the higher term is newer. If the terms are equal, the one with the higher number is newer.
struct ReplicaPosition {
  Epoch term = 0;
  std::uint64_t seq = 0;

  auto operator<=>(const ReplicaPosition&) const = default;
};

/// A copy that may lack acknowledged writes; see `Storage::may_have_lost_writes`.
struct SuspectCopy {
  ReplicaPosition at{};
  Version last_version = 0;

  bool operator==(const SuspectCopy&) const = default;
};

/// A node's report to the leader about its copy of one partition. The node repeats the report until a newer map makes
/// it obsolete.
struct PartitionReport {
  PartitionId partition = 0;
  Epoch epoch = 0;       ///< the partition's epoch in the map that the node follows
  bool stopped = false;  ///< true if the primary has answered all requests and will not serve in `epoch` again
  std::vector<LearnerRecord> level{};  ///< learners that have every change; each write waits for them, too
  std::vector<LearnerRecord> lost{};   ///< learners whose stream has failed
  /// From a primary: the backups that the leader must remove, because the primary cannot reach them or their history
  /// differs from its own. From a backup: the backup itself, if it has no copy.
  std::vector<NodeId> lost_backups{};
  /// From a backup whose primary is down: the backup's position. This position is final, because the backup takes no
  /// more changes from that primary in `epoch`.
  std::optional<ReplicaPosition> sealed_at{};
  /// From a primary that takes over: one of `lost_backups` that has later changes than the primary, which has lost them
  /// in a restart. The leader makes this backup the primary instead of removing it.
  NodeId backup_ahead{};
  std::optional<SuspectCopy> suspect{};  ///< a primary that sets this is also `stopped`, or about to be
  bool has_hole = false;                 ///< a read of this copy has met damage
  /// Set after an unclean stop, until the copy was compared with a second holder; see `Storage::stopped_uncleanly`.
  std::optional<SuspectCopy> uncompared{};
  /// From a backup: a digest of its own entries in the chunks that differed from the primary's in the last scrub.
  std::uint64_t differing_digest = 0;

  bool operator==(const PartitionReport&) const = default;
};

/// A copy that the map no longer assigns to the node. The node has kept it from the time before it was restarted,
/// marked as down or removed by `forget`.
struct RetainedCopy {
  PartitionId partition = 0;
  ReplicaPosition at{};  ///< the copy has every change up to this position, and perhaps some later changes
  /// Set only below the minimum of copies: the copy is whole, and the disk is not suspected to have lost any of it.
  bool is_sound = false;

  bool operator==(const RetainedCopy&) const = default;
};

/// A node's load, memory and age.
struct NodeUsage {
  std::uint64_t operations_per_s = 0;    ///< gets, writes and transactions as a primary, over about the last second
  std::uint64_t memory_bytes = 0;        ///< `Storage::memory_bytes()` plus `Storage::cache_bytes()`
  std::uint64_t uptime_ms = 0;           ///< time since the Node was made
  std::uint64_t memory_limit_bytes = 0;  ///< `NodeOptions::max_memory_bytes`
  /// The node's version of libdht: major * 1,000,000 + minor * 1000 + patch.
  std::uint64_t release = 0;
  std::uint64_t free_disk_bytes = 0;   ///< see `Storage::free_disk_bytes`
  std::uint64_t expiring_entries = 0;  ///< with an expiry, in the partitions of which the node is the primary
  std::optional<Space> space{};        ///< empty before the node's first report
  std::uint32_t weight = kDefaultWeight;
  std::optional<ScrubStatus> scrub{};  ///< empty like `space`

  bool operator==(const NodeUsage&) const = default;
};

/// The sizes of a node's copies (see `footprint_bytes`), from which the leader estimates what fits where.
struct CopyReport {
  std::uint32_t held = 0;  ///< the number of copies as primary or backup
  std::uint64_t held_bytes = 0;
  std::vector<PartitionSize> largest{};  ///< some held copies that are clearly larger than the average
  std::uint64_t incoming_bytes = 0;      ///< of the copies as a learner
  std::uint64_t given_up = 0;            ///< counts the copies that the node has ended for lack of room
  std::uint64_t sent_bytes = 0;          ///< `NodeMetrics::copied_bytes`

  bool operator==(const CopyReport&) const = default;
};

/// Whether a cluster's table has ever had an entry. Nodes keep this only in memory.
enum class TableUse : std::uint8_t { unknown, unused, used };

/// A node's report to the leader. Each heartbeat carries one.
struct NodeReport {
  StorageStatistics statistics{};             ///< only of the partitions for which the node is the primary
  std::vector<ClusterId> copies_of{};         ///< the node may have entries that are marked as copies of these clusters
  std::vector<PartitionReport> partitions{};  ///< only partitions with something to report
  bool is_full = false;                       ///< true if the node has no room left for clients' puts
  std::vector<RetainedCopy> old_copies{};     ///< in ascending order of partition
  /// In a cluster that evicts: which part of the node's entries must be checked for eviction soon, in millionths.
  std::uint32_t eviction_ppm = 0;
  NodeUsage usage{};
  std::vector<Symptom> symptoms{};    ///< the node's own; never `excluded`
  std::uint64_t sync_pending_ms = 0;  ///< for how long the node's present sync has been pending
  std::uint64_t sync_recent_ms = 0;   ///< the longest wait for a sync within the last two leases
  std::uint32_t write_pressure = 0;   ///< see `Storage::write_pressure`
  CopyReport copies{};
  std::string damage{};                  ///< see `Storage::damage`
  std::vector<CopyFault> differences{};  ///< found by the node's scrub
  /// How long suspect or uncompared copies have waited since the first lease. Not zero while the node may have any.
  std::uint64_t suspect_for_ms = 0;
  TableUse use = TableUse::unknown;  ///< as far as this node has seen or heard
  std::uint64_t sync_usual_ms = 0;   ///< the median of the last waits for a sync, rounded up
  std::vector<Warning> warnings{};   ///< about the node's own storage and intents

  bool operator==(const NodeReport&) const = default;
};

struct MembershipView;

/// What a join does if the node and the cluster have different values for one key.
enum class JoinConflicts : std::uint8_t {
  refuse,  ///< the join fails with Errc::conflict, before an entry is copied
  newer_wins,
};

/// What a join demands of the node's own table. With a precondition the join copies no entry. `finish_copy` checks the
/// precondition while the clients wait, and fails with Errc::conflict.
enum class JoinPrecondition : std::uint8_t {
  none,
  only_copies,   ///< each entry is an unchanged copy; see `StoredEntry::copy_of`
  unused_table,  ///< the table has never had an entry
};

/// How a joining node copies its entries.
struct JoinCopyOptions {
  /// True: `finish_copy` also removes entries of the target cluster that are marked as copies of this node's cluster.
  bool drop_copies = false;
  /// How far the time of the target cluster is ahead of the time of this node's cluster. The entries' ends are
  /// converted by this difference.
  std::chrono::milliseconds time_ahead{0};
  JoinConflicts conflicts = JoinConflicts::refuse;
  JoinPrecondition precondition = JoinPrecondition::none;
};

/// The node implements this interface. The membership calls it on the node's scheduler.
class MembershipCallbacks {
 public:
  /// Called when the node's cluster has a newer map. After a forced recovery this map may have a new cluster id. The
  /// node must follow `map` before the call returns.
  virtual void on_map(ClusterMapPtr map) = 0;
  /// Called when the leader orders this node, the primary of `partition` in `epoch`, to hand the partition over.
  virtual void on_hand_over(PartitionId partition, Epoch epoch) = 0;
  virtual NodeReport report() const = 0;
  /// Called when the leader has sent a newer view of the members.
  virtual void on_view(const MembershipView& view) { static_cast<void>(view); }
  /// Called when the leader, which is another node, has answered a heartbeat.
  virtual void on_leader_answer(Duration /*round_trip*/) {}
  /// Returns the members that have left work of this node unanswered for a quarter of a lease, or whose connections
  /// have just failed. The membership calls this several times in each lease, and probes the links to these members.
  virtual std::vector<NodeId> unresponsive_peers() { return {}; }

  // A join calls `copy_into`, `finish_copy` and `switch_to`, in this order. Before `switch_to`, `abandon_join` can undo
  // the join: the node then serves its own table as before and keeps all its data.

  /// True if the node can read every partition of its own table. Only then can it join another cluster. False while a
  /// restarted node is returning to its cluster.
  virtual bool is_table_whole() const { return true; }
  /// Begins to copy this node's entries into the cluster of `target`. That cluster lists the node as joining. The
  /// node's clients still use the node's own table. Calls `done` when little is left to copy.
  virtual void copy_into(ClusterMapPtr target, const JoinCopyOptions& options, StatusHandler done) = 0;
  /// Called when the cluster that the node is joining has a newer map.
  virtual void on_target_map(ClusterMapPtr map) = 0;
  /// Makes the node's clients wait, and copies the last entries.
  virtual void finish_copy(StatusHandler done) = 0;
  /// Completes the join: in `map` the node is an active member of the other cluster. The node drops its own table, and
  /// its clients now use the other cluster.
  virtual void switch_to(ClusterMapPtr map) = 0;
  virtual void abandon_join(Function<void()> done) = 0;

  /// Called when the node has left its cluster. The node founds `alone`, a cluster of one, with a copy of the entries
  /// for which it was the primary.
  virtual void stand_alone(ClusterMapPtr alone, StatusHandler done) = 0;
  /// Called when the map that was given to `stand_alone` is stored. The node can now drop the data that it still has of
  /// its former cluster.
  virtual void on_standing_alone() {}

  /// Called when a node that steps aside has handed over `partitions`. Calls `done` when their new primaries serve, or
  /// after `patience`.
  virtual void await_takeovers(std::vector<PartitionId> /*partitions*/, Duration /*patience*/, Function<void()> done) {
    done();
  }

  /// Called when a node without a cluster enters the cluster of `map`. The partitions that the map assigns to the node
  /// begin empty.
  virtual void enter(ClusterMapPtr /*map*/) {}

  /// Called when the node gets a lease after a time without one.
  virtual void on_lease() = 0;

  /// Called when the node must stop serving, as if it had crashed. Its storage does not match what other members
  /// remember of the node, or another process uses a copy of the storage. `may_start_again` is true if a new process
  /// can use the same storage.
  virtual void on_unusable(std::string /*sentence*/, bool /*may_start_again*/) {}

  /// Called just before `stand_alone` if the node has asked to leave, and takes no entries into another cluster. The
  /// cluster may still have force-removed the node meanwhile. Without this call the node makes a private copy of its
  /// entries after each leave.
  virtual void on_requested_leave() {}

 protected:
  ~MembershipCallbacks() = default;
};

struct MemberView {
  NodeId node{};
  bool alive = false;
  bool is_full = false;            ///< true if the member had no room for clients' puts in its last report
  std::uint32_t eviction_ppm = 0;  ///< see NodeReport::eviction_ppm; only for the backups of this node's partitions
};

struct MemberStatistics {
  NodeId node{};
  StorageStatistics statistics{};  ///< of the partitions for which the member is the primary
  NodeUsage usage{};
  /// How much a rebalancing may still copy to the member (see `footprint_bytes`). Empty if there is no known limit.
  std::optional<std::uint64_t> room_bytes{};

  bool operator==(const MemberStatistics&) const = default;
};

struct JoinLeaveProgress {
  bool is_join = true;
  NodeId node{};
  std::string name{};
  std::uint64_t done = 0;   ///< partitions moved
  std::uint64_t total = 0;  ///< partitions to move
  std::uint64_t age_ms = 0;
  std::uint64_t bytes_done = 0;  ///< bytes of keys and values in the partitions that were moved

  bool operator==(const JoinLeaveProgress&) const = default;
};

/// The leader's estimate for all copies that are planned or in flight: those of joins, leaves, repairs and rebalancing.
struct MoveProgress {
  std::uint64_t remaining_bytes = 0;           ///< still to send, without the changes that old copies have missed
  std::optional<std::uint64_t> bytes_per_s{};  ///< empty for the first seconds; zero while the move is stalled
  /// Empty without a rate, while old copies catch up, and while `remaining_bytes` does not decrease.
  std::optional<std::uint64_t> remaining_s{};

  bool operator==(const MoveProgress&) const = default;
};

/// What the leader knows from the members' last heartbeats.
struct ClusterStatistics {
  std::vector<MemberStatistics> members{};      ///< in ascending order of id
  std::vector<JoinLeaveProgress> operations{};  ///< the joins and leaves under way
  std::optional<MoveProgress> move{};           ///< empty if no entries move
  /// Up to 64 partitions that are clearly larger than the others, the largest first.
  std::vector<PartitionSize> largest{};

  bool operator==(const ClusterStatistics&) const = default;
};

using ClusterStatisticsPtr = std::shared_ptr<const ClusterStatistics>;
/// The statistics are null after an error.
using StatisticsHandler = Function<void(std::error_code, ClusterStatisticsPtr)>;

struct SearchedAddress {
  Address address{};
  std::string fault{};  ///< why no node answers at this address; empty if a node answers
};

/// What a node without a cluster has found at the addresses of its `join` list.
struct SearchView {
  /// The number of nodes that answer at these addresses. This node counts only if it is in the list itself.
  std::uint32_t found = 0;
  /// About how many of these nodes are needed to found a cluster.
  std::uint32_t needed = 0;
  std::vector<SearchedAddress> addresses{};
  std::string summary{};  ///< a sentence that says what the node waits for, and what to do
};

/// The leader's newest information about the members.
struct MembershipView {
  /// The members that are silent or full, and the backups of this node's partitions that must evict. Any other member
  /// is alive, unless it is down in the map.
  std::vector<MemberView> members{};
  std::uint64_t entries_elsewhere = 0;  ///< the number of entries of which other members are the primaries
  std::optional<SearchView> search{};   ///< set while the node has no cluster
  /// Tells an operator what to do if a node of the `join` list stays in another cluster. Otherwise empty.
  std::string other_cluster{};
  std::vector<Symptom> symptoms{};  ///< of all members, the most important first; a long list is cut
  /// How much longer than usual an answer may take because most disks are slow. Zero in a healthy cluster.
  Duration disk_allowance{0};
  /// Why this node refuses requests, and what to do, if it knows more than that it has no lease. Otherwise empty.
  std::string outage{};
  /// Which data may be lost after a recovery of the cluster, unsynced writes or a fork of the maps. Otherwise empty.
  std::string possible_loss{};
  std::uint32_t write_pressure = 0;      ///< the highest `Storage::write_pressure` of a member
  std::uint64_t expiring_elsewhere = 0;  ///< those of `entries_elsewhere` that have an expiry
  std::vector<Warning> warnings{};       ///< the most important first
  /// The least room of a member below its `Space::rescue_level_bytes`. Empty if the leader knows of no limit.
  std::optional<std::uint64_t> least_room_bytes{};
  std::vector<NodeId> draining{};  ///< members that are active in the map, but are about to stop or to be excluded
  std::vector<CopyFault> copy_faults{};
  /// The newest `ScrubStatus::requested` of all members. A leader that decides on suspect copies always sets it for a
  /// node with `NodeReport::suspect_for_ms`, even to zero.
  std::optional<ScrubRequest> scrub_request{};
  /// For a node with `NodeReport::suspect_for_ms`: true if the leader decides on uncompared copies.
  bool compares_copies = false;
  /// Uncompared copies of this node that have no second holder, and of which no member has a newer old copy.
  std::vector<RetainedCopy> confirmed_copies{};
  /// The time until the leader raises the protocol version by itself. Empty while it does not count.
  std::optional<Duration> protocol_raise_in{};
  /// True if this node belongs into another cluster than its present one. It serves no client then; see `outage`.
  bool is_misplaced = false;
  /// With `is_misplaced`: the node expects to serve soon. If it has not served yet, requests wait for that.
  bool holds_requests = false;
};

/// What a membership has when its node is made. Unless it `is_static`, a restarted node serves a stored partition only
/// when a map gives the partition a higher `primary_term`. With a durable storage the membership must also keep its
/// cluster id. If it breaks these rules, the node keeps its entries, and names the rule in an exception or in the log.
struct MembershipOrigin {
  bool has_cluster = true;   ///< false: the node has none until `MembershipCallbacks::enter` or `switch_to`
  bool is_restored = false;  ///< the first map is from the node's storage, so the node serves its stored partitions
  bool has_left = false;     ///< an earlier process of the node has left its cluster, and the node is still alone
  /// The map never changes, has no backups, and is the same at each start. The node then does what
  /// `make_static_membership` describes, and ignores `is_restored`.
  bool is_static = false;
  bool keeps_table = false;  ///< with `has_left`: a server has left by `GET /dht/leave`
  /// True for a new node without seed addresses. It may be a restarted member, which its cluster is about to greet.
  bool may_be_greeted = false;
  /// True if the node serves no client until a view says otherwise. With `may_be_greeted`, requests wait for that.
  bool is_misplaced = false;
};

/// The argument of `Node::set_copies`. An empty field keeps the cluster's value.
struct CopyCounts {
  std::optional<std::uint32_t> replicas{};
  std::optional<std::uint32_t> min_copies{};
};

/// Selects which peers must be in the same cluster as this node after a join.
enum class JoinGoal : std::uint8_t {
  /// One peer. The node leaves its own cluster and joins the cluster of the first peer that answers.
  one_peer,
  /// Every peer that answers. Use this for nodes that start together with the same list. The node goes to the cluster
  /// with the most members. The join fails with Errc::conflict while a peer that answers is in another cluster.
  all_peers,
  /// Like `all_peers`, but a node that is not alone in its cluster does not move to a smaller cluster. It expects that
  /// the members of the smaller cluster join its own. Until then the join fails with Errc::conflict.
  all_peers_patiently,
  /// Like `one_peer`, even if this node and the cluster have different values for a key. The older value is lost.
  one_peer_by_force,
};

/// The time of a cluster, by which its entries expire. The members' times differ only by the delay of messages,
/// whatever their wall clocks show.
struct ClusterTime {
  std::uint64_t now_ms = 0;  ///< milliseconds since 1970, about as the founder's wall clock showed them
  Instant at{};              ///< the same moment by the node's steady clock, which no leader corrects
  Instant lease_since{};     ///< since this moment the node has held its lease without a gap
  /// The leader's clock may be this much ahead of `now_ms`, but is not behind it.
  std::uint64_t uncertainty_ms = 0;
};

class Membership {
 public:
  virtual ~Membership() = default;

  /// Starts the membership. `client` must live until `stop` returns.
  virtual void start(MembershipCallbacks& client) = 0;
  /// Called when the node's storage has failed. Gives up the lease and sends nothing from now on, as if the node had
  /// crashed.
  virtual void fall_silent() = 0;
  /// Fails all requests under way with Errc::stopped. The node calls this when the scheduler runs no more tasks of this
  /// object.
  virtual void stop() = 0;

  /// Set the map's `least_protocol` to kNewestProtocol only when all members are upgraded. It allows
  /// kMaxPartitionSteps. The version must never fall, even after a restart. A membership with a minimum of copies must
  /// set `ClusterMap::copies`, or the node refuses `min_copies`.
  virtual ClusterMapPtr map() const = 0;
  virtual MembershipView view() const = 0;
  /// The node calls only this method and `map` before `start`.
  virtual MembershipOrigin origin() const { return {}; }
  /// True if the node holds its lease at the time `now`. The node may then answer requests that came before `now`.
  /// Runs under locks of the node, so it must not block or call the node.
  virtual bool may_serve(Instant now) const = 0;
  /// Called after `may_serve(now)`, under the same rules: the end of that lease. The default means "not known", and
  /// `Ownership::until` then does not show the end of the lease.
  virtual Instant lease_until(Instant now) const { return now; }
  /// For reads at backups, under the same rules. Returns a time up to `until` before which the lease neither ends nor
  /// is given back, so that no other node takes this node's place. Nor may a restarted process report before then. The
  /// default allows no such reads.
  virtual Instant reserve_lease(Instant now, Instant /*until*/) { return now; }
  /// Returns the time of the node's cluster at the moment `now`. The default is for clusters whose partitions never
  /// move: each node then has a time of its own.
  virtual ClusterTime cluster_time(Instant now) const {
    return {.now_ms = static_cast<std::uint64_t>(now.since_start / std::chrono::milliseconds(1)) + 1, .at = now};
  }
  /// Called when the result of `MembershipCallbacks::report()` has changed. Sends the newest report to the leader
  /// within `time`.
  virtual void report_within(Duration time) = 0;
  /// Called when another node has a map with this revision. If this node's map is older, asks for the newer map.
  virtual void heard_of(ClusterId cluster, Revision revision) = 0;
  /// Calls `then` on the node's scheduler when each map that the node has got so far is on disk, or a newer one. Never
  /// calls it after `stop`. A node with durable storage drops a partition that has moved away only then. A
  /// membership that stores its map must override this, or after a power failure that map may name a dropped partition.
  virtual void when_map_is_stored(Function<void()> then) { then(); }

  // Requests of the node's user. `Node` describes these methods and their errors.

  virtual void join(std::vector<NamedAddress> peers, JoinGoal goal, StatusHandler handler) = 0;
  virtual void leave(StatusHandler handler) = 0;
  virtual void leave_for_good(StatusHandler handler) = 0;
  virtual void step_aside(StatusHandler handler) = 0;
  virtual void forget(std::string names, StatusHandler handler) = 0;
  virtual void recover(StatusHandler handler) = 0;
  virtual void leave_if_it_fits(StatusHandler handler) { leave(std::move(handler)); }
  virtual void force_forget(std::string names, StatusHandler handler) { forget(std::move(names), std::move(handler)); }
  virtual void fetch_statistics(StatisticsHandler handler) { handler({}, std::make_shared<ClusterStatistics>()); }
  /// Succeeds only when `map()` has the raised protocol version. The default is for a membership whose maps keep
  /// their `least_protocol`. The node does not call this method if its map is raised already.
  virtual void raise_protocol(StatusHandler handler) {
    handler({std::make_error_code(std::errc::operation_not_supported),
             "this membership cannot raise the protocol version; nothing was changed. Its maps must set "
             "ClusterMap::least_protocol"});
  }
  virtual void set_copies(CopyCounts /*counts*/, StatusHandler handler) {
    handler({std::make_error_code(std::errc::operation_not_supported),
             "this membership cannot change the number of copies or their minimum; nothing was changed"});
  }

  // Events of the control lane, as in TransportReceiver.

  virtual void on_request(const LinkInfo& from, std::uint16_t type, std::string payload) = 0;
  virtual void on_reply(const Peer& peer, std::uint16_t type, std::string payload) = 0;
  virtual void on_broken(const Peer& peer, ConnectionId connection, std::error_code reason) = 0;
};

/// Makes the membership of a cluster that never changes. Every node must get the same arguments. `nodes` lists all
/// nodes with their ids, names and addresses. Each node is the primary of an equal share of the partitions, and there
/// are no backups. `join`, `leave`, `leave_for_good`, `forget` and `recover` fail with Errc::conflict.
///
/// A node first compares its list with those of its peers, for up to a second. It does not begin to serve while a list
/// differs; `NodeStatus::outage` then names the peer. With a durable storage a restarted node serves its entries again,
/// and their TTLs go on by the wall clock. If they do not fit the arguments, Node's constructor throws
/// std::invalid_argument and changes nothing. Names and addresses may change, but not the cluster id, the node ids,
/// `partitions`, `partitioner` or `scan_seed`.
///
/// TTLs: entries expire early if the wall clock is set forward while the node is stopped. An entry that has expired
/// during the downtime stays readable for up to two leases after the start. The nodes have no common time, so the `ttl`
/// in a watch event from another node is wrong by the difference between the two clocks. The `ttl` from `get` is exact.
std::unique_ptr<Membership> make_static_membership(ClusterId cluster, const ClusterSettings& settings,
                                                   std::vector<NodeRecord> nodes);

/// Like `make_static_membership`, but the map has this `least_protocol`: kCopiesProtocol or kTransactionsProtocol.
/// kNewestProtocol means kTransactionsProtocol here. Throws std::invalid_argument for other values. The version is part
/// of the list, so nodes with different versions refuse each other. A node that has served with kTransactionsProtocol
/// stores that version, and keeps it whatever the argument of a later start is. A list has the limits of version 6.
std::unique_ptr<Membership> make_static_membership_with_protocol(ClusterId cluster, const ClusterSettings& settings,
                                                                 std::vector<NodeRecord> nodes,
                                                                 std::uint16_t least_protocol);

}  // namespace dht
