// Node: a member of a cluster, and a Table with all entries of that cluster.
//
// By default a new node is a cluster of one. `join` merges its entries into another cluster. `leave` hands its
// partitions over to the other members, and the node then refuses operations until it joins again. Every member accepts
// every request, and sends it directly to the partition's primary.
//
// A program can pass its own scheduler, transport, storage, partitioner and membership (`NodeParts`). The node makes
// the missing parts itself. The passed parts must outlive the node, except a storage that the node owns.
//
// Thread rule: all methods may be called from any thread. The destructor hands the node's partitions over (see
// `NodeOptions::leave_on_destruction`), fails the operations under way with Errc::stopped (outcome_unknown for a write
// that may have been done), and joins the node's own threads. Do not destroy the node inside one of its handlers.
// Destroy the node before the program's own io_context.
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/defaults.h>
#include <dht/discovery.h>
#include <dht/error.h>
#include <dht/log.h>
#include <dht/membership.h>
#include <dht/metrics.h>
#include <dht/partitioner.h>
#include <dht/placement.h>
#include <dht/scheduler.h>
#include <dht/security.h>
#include <dht/storage.h>
#include <dht/table.h>
#include <dht/transport.h>

namespace dht {

class RequestMemory;

namespace detail {
class MemberFile;
struct NodeHooks;
class OwnTable;
class PlacementService;

/// What a dht::Server shares with its node.
struct ServerParts {
  std::shared_ptr<RequestMemory> request_memory{};  ///< replaces `NodeOptions::max_request_bytes`
  PlacementService* placement = nullptr;            ///< outlives the server's nodes
  NodeMetrics* metrics = nullptr;                   ///< outlives the server's nodes
  std::shared_ptr<MemberFile> member_file{};        ///< replaces `NodeOptions::member_file`
  std::size_t flat_collection_bytes = 0;            ///< unless it is zero, replaces kFlatCollectionBytes
};
}  // namespace detail

inline constexpr unsigned kMostThreads = 1024;

/// The settings of a node. If a value is impossible, the constructor of Node throws std::invalid_argument with a
/// sentence.
struct NodeOptions {
  /// Set this if, and only if, the membership is injected. The membership must know the node by this id. Any other node
  /// takes the id from its storage, or a new random id if nothing is stored. The reason: other members assume that a
  /// node with a known id still has its entries.
  NodeId id{};
  /// The node's name for people, unique in a cluster. By default it is the advertised address.
  std::string name{};
  /// "host:port" for the node's own TCP transport. It listens at every address of the host. With port 0 the system
  /// chooses a free port. With an injected transport this is only the default of `advertise`.
  std::string listen = "localhost:" + std::to_string(kDefaultPort);
  /// "host:port" at which other nodes reach this node. By default it is the listening address. Set this if the node
  /// listens on a wildcard such as 0.0.0.0.
  std::string advertise{};
  /// The name of the machine, rack or data centre that may fail as a whole. The copies of a partition, and the voters,
  /// are in different zones where that is possible (see dht/zones.h). By default the zone is the advertised host.
  std::string zone{};
  /// Up to kMaxMetadataBytes that the program tells all members, such as the port of another service. The members find
  /// them in this node's record in the cluster map. libdht does not interpret them.
  std::string metadata{};
  /// Where a new node looks for other nodes: a list as for `parse_peer_list`, in which a host name may have several
  /// addresses. The node joins the cluster of these nodes. If none of them has a cluster, they found one together.
  /// Until then the node's operations fail with Errc::no_cluster. With an empty list the node founds a
  /// cluster of its own, unless its `member_file` names one that may still exist.
  std::string join{};
  /// The smallest number of nodes that may found a cluster together. In any case nodes behind more than half of the
  /// names in `join`, and at more than half of their addresses, must take part. With zero, each other address must
  /// prove that it has no table: a node in memory accepts a refused connection, and a node with a disk does not. If
  /// `join` has only one name and this number is zero, the node never founds a cluster: it only joins one.
  std::uint32_t expect = 0;
  /// `partitions`, `replicas`, `when_full` and `lease` are set when a cluster is founded. A joining node takes the
  /// cluster's value for an empty option. It is refused if one of its values differs from the cluster's. Of these only
  /// `replicas` can change (`Node::set_copies`); each value that the cluster has had is then accepted.
  std::optional<std::uint32_t> partitions{};  ///< default 128, or more for over 16 nodes in `expect` or `join`
  std::optional<std::uint32_t> replicas{};    ///< copies, the primary's included; default 3, or 2 with eviction
  /// What members do near their `max_memory_bytes`; default WhenFull::refuse. WhenFull::evict needs entries in memory:
  /// a node with durable storage cannot ask for it.
  std::optional<WhenFull> when_full{};
  std::size_t max_key_bytes = kMaxKeyBytes;             ///< 1 to kMaxKeyBytes
  std::size_t max_value_bytes = kDefaultMaxValueBytes;  ///< 1 to kMaxValueBytes
  /// The limit in bytes for the memory of this node's entries and their index; zero means no limit. Other nodes may
  /// have other limits. A tenth of the limit (more for large values) is a reserve for new copies and moves. While the
  /// primary or a backup of a partition has only its reserve left, puts fail with Errc::out_of_memory and change
  /// nothing. In a cluster that evicts, eviction begins there instead, and puts fail when the reserve is used up.
  std::uint64_t max_memory_bytes = 0;
  /// The limit for unanswered requests that began on this node. Further requests fail with Errc::overloaded.
  std::size_t max_requests_in_flight = 65536;
  /// The limit for the bytes of keys and values in requests that wait on this node or are on their way to another node.
  /// Further requests fail with Errc::overloaded. A request may be larger if there is no other large one, and requests
  /// of up to 16 KiB may always use an eighth of the limit. If `max_memory_bytes` is set, this limit is at most a tenth
  /// of it. Requests that wait for the storage have the same limit once more.
  std::uint64_t max_request_bytes = kDefaultRequestMemoryBytes;
  /// How long a node may serve or lead without contact to a majority of the voters. If a member is silent for about
  /// this time, the leader marks it as down. Fixed like `partitions`.
  std::optional<std::chrono::milliseconds> lease{};  ///< default 1 s; 10 ms to 60 s
  /// How long each step of a join or leave, such as a call to a peer, may wait for an answer.
  std::chrono::milliseconds join_step_timeout{10000};
  /// The limit for partitions that move to one node, or away from one node, at the same time. By default it is
  /// 1/32 of the partitions, but at least 128, and up to 1/8 if they are small. Only the leader's limit counts.
  std::optional<std::uint32_t> max_moves_per_node{};
  /// With durable storage: how long a member may be down before other nodes get its copies and its vote. If a restart
  /// takes less time, no data moves. But during the restart the member's entries have one copy less.
  /// A copy that may have lost its last writes also waits this long for the other holders.
  std::chrono::milliseconds return_patience = kDefaultReturnPatience;
  /// The number of the node's own event-loop threads, 1 to kMostThreads. The membership has one more.
  unsigned threads = 1;
  /// For the node's own TCP transport. By default only nodes on the same machine can connect, over loopback.
  /// Without `security.tls` the node refuses "https://", in its options and in `Node::join`, unless its transport is
  /// injected.
  PeerSecurity security{};
  LogSink log{};
  /// Called once, on the node's scheduler, when the node can no longer use its storage. The sentence gives the reason:
  /// the storage has failed, it does not match what other members remember of this node, or another process uses a copy
  /// of it. The node then serves nothing, as if it had crashed. Destroy the node, but not inside this call.
  std::function<void(std::string_view)> on_failure{};
  /// The rate at which this node sends copies of partitions to other nodes, whatever its load. Zero: the rate follows
  /// the load. Copies then run at full speed, and slow down as clients keep this node busy, unless a copy is missing.
  std::uint64_t move_bytes_per_s = 0;
  /// True: the destructor first does `leave_for_good`, or `step_aside` with durable storage, and waits for up to
  /// `leave_timeout`. It does not wait if no member can take over, or if an injected scheduler does not run on another
  /// thread, which it notices after 250 ms. Nor does it wait without a majority. It logs a warning if the hand-over has
  /// failed. False: the other members see the node's end as a crash.
  bool leave_on_destruction = true;
  std::chrono::milliseconds leave_timeout{30000};
  /// True: while this node is a member, the cluster does not raise its protocol version, and a cluster that this node
  /// founds can go back to an older release. See `Node::raise_protocol`.
  bool keep_protocol = false;
  /// The memory for the recent changes of watched prefixes, from which a watch resumes. The buffers for this node's own
  /// watchers take another quarter of it. If `max_memory_bytes` is set, this limit is at most a tenth of it.
  std::uint64_t watch_history_bytes = kDefaultWatchHistoryBytes;
  /// A partition with fewer copies is not served, so an acknowledged write is lost only if this many members lose
  /// their data. Default: 2 once three members have all copies, else 1. A number is fixed. Above 1 it must be less than
  /// `replicas`, whose default is at least one more, and excludes a storage that does not sync. Set like `replicas`.
  std::optional<std::uint32_t> min_copies{};
  /// True: after this node has left its cluster, or was forgotten, it is not ready and its operations fail with
  /// Errc::no_cluster, until it joins again. No other node can join it. With durable storage this outlasts a restart.
  /// After a `leave` such a node keeps no entries, unless its former cluster may lack them, as after a force-removal.
  /// False: the node serves a copy of the entries for which it was the primary, which its former cluster never sees.
  bool refuse_after_leave = true;
  /// Up to 16 prefixes whose keys this node indexes in memory. A listing or watch under one of them then reads no other
  /// entries. For prefixes with few keys beside many others; the results are the same without it.
  std::vector<std::string> index_prefixes{};
  /// True: after `leave_for_good` the node does not become a cluster of one, unless it was the last member or has
  /// durable storage. It sends its operations and messages to its former cluster, so that the program can finish its
  /// work.
  bool forward_after_last_leave = false;
  /// This node's share of the partitions, in proportion to the weights of the other members; 1 to kMostWeight.
  std::uint32_t weight = kDefaultWeight;
  /// With durable storage: the time between two passes of the scrub (dht/integrity.h). Zero: only `Node::verify`, or
  /// damage on a member, begins a pass.
  std::chrono::milliseconds scrub_interval = kDefaultScrubInterval;
  /// The most that a pass reads in a second; not zero. A requested pass may read 16 times as much.
  std::uint64_t scrub_bytes_per_s = kDefaultScrubBytesPerS;
  /// Turns the names of `join`, which must not be empty, into addresses. By default the transport does that.
  SeedDiscovery discover_seeds{};
  /// Memory for the results of recent writes, from which their senders learn the outcome after a failover. At most a
  /// fiftieth of `max_memory_bytes` is used.
  std::uint64_t write_record_bytes = kDefaultWriteRecordBytes;
  /// True: `step_aside` waits without a limit for members that are down, if the others would lack a majority or the
  /// minimum of copies without this node. It does not wait if all others step aside, too.
  bool stop_waits_for_members = false;
  /// True: as the leader, this node lets members exchange copies until they are even by bytes, too. A cluster that
  /// evicts never does that. Give all nodes the same value.
  bool balance_bytes = true;
  /// True: this node may answer a `get` from its backup copy, which is still linearizable. False: it neither does that,
  /// nor lets the backups of its own partitions do it.
  bool read_at_backups = true;
  /// For a new node without `join`, unless its port is 0: how long its first operations wait. If the node is a
  /// restarted member, its cluster greets it in this time, and it joins before it serves.
  std::chrono::milliseconds greeting_wait = kDefaultGreetingWait;
  /// The file in which a member remembers the other members. A later node with the same name and address joins them,
  /// and begins no empty table while they may have one. "none" turns that off. Empty: a file in $XDG_STATE_HOME/dhtd or
  /// ~/.local/state/dhtd, if the node has a TcpTransport whose port is not 0. Keep it outside of the data directory.
  std::string member_file{};
};

/// The storage that a program passes to a node. A smart pointer makes the node the owner. With a plain pointer the
/// program stays the owner, and the storage must outlive the node.
class NodeStorage {
 public:
  NodeStorage() = default;
  NodeStorage(Storage* storage) noexcept : storage_(std::shared_ptr<void>(), storage) {}
  template <std::convertible_to<std::shared_ptr<Storage>> SmartPointer>
  NodeStorage(SmartPointer storage) : storage_(std::move(storage)) {}

  Storage* get() const noexcept { return storage_.get(); }
  Storage& operator*() const noexcept { return *storage_; }
  Storage* operator->() const noexcept { return storage_.get(); }
  explicit operator bool() const noexcept { return storage_ != nullptr; }

 private:
  std::shared_ptr<Storage> storage_;  ///< shared, because NodeParts can be copied
};

/// Example: `Node node{{}, {.storage = make_rocksdb_storage({.directory = "data"})}};`
struct NodeParts {
  Scheduler* scheduler = nullptr;
  Transport* transport = nullptr;
  NodeStorage storage{};
  const Partitioner* partitioner = nullptr;
  Membership* membership = nullptr;  ///< see dht/cluster_membership.h
  /// A scheduler on another thread, with the same clock, for heartbeats and elections. Then no load on `scheduler`
  /// costs the node its lease. A node that makes its own `scheduler` makes this one, too. An injected `membership`
  /// always runs on `scheduler`. See also `TcpTransportOptions::control_loop`.
  Scheduler* control_scheduler = nullptr;
  /// With a `control_scheduler`: the other event loops that serve this node. If one of them or `scheduler` runs no task
  /// for two leases, the node lets its lease end, and other members take over.
  std::vector<Scheduler*> watched_loops{};
  detail::ServerParts server{};
};

struct MemberStatus {
  NodeId id{};
  std::string name{};
  Address address{};
  std::string zone{};
  NodeState state = NodeState::active;
  /// True if the leader has heard from the member within the time of a lease. Always false if this node itself has no
  /// lease.
  bool lease = false;
  std::uint32_t primary = 0;
  std::uint32_t backup = 0;
  /// The number of partitions for which this member is the primary and no living member is a backup. Zero if this
  /// member is not alive.
  std::uint32_t only_copy = 0;
  /// True if the member is down, and has neither a copy nor a vote. The cluster is healthy without such a member.
  bool is_dispensable = false;
  /// The number of served partitions that would fall below the minimum of copies without this member.
  std::uint32_t needed_for_minimum = 0;
};

/// Only copies on living members count.
enum class PartitionHealth : std::uint8_t { healthy, under_replicated, unserved };

/// An intent locks keys of one partition until its transaction is decided. The *home* is the partition that decides.
struct IntentStatus {
  PartitionId partition = 0;
  PartitionId home = 0;
  Duration age{};        ///< since the prepare, or since this node took the partition over
  std::size_t keys = 0;  ///< how many keys it locks
  std::string first_key{};
};

struct NodeStatus {
  std::string name{};
  NodeId id{};
  Address address{};
  ClusterMapPtr map{};
  /// The partitions that this node serves as primary at this moment. Empty if the node has no lease. A partition that
  /// is being handed over is not in the list.
  std::vector<PartitionId> serving{};
  bool ready = false;
  bool holds_lease = false;
  bool has_leader = false;                    ///< true if a leader has answered this node within the time of a lease
  std::chrono::milliseconds clock_offset{0};  ///< how far this node's wall clock is ahead of the cluster's time
  // The next four fields count partitions. In the first three, only copies on living members count.
  std::uint32_t healthy = 0;
  std::uint32_t under_replicated = 0;
  std::uint32_t unserved = 0;
  std::uint32_t moving = 0;
  std::vector<PartitionHealth> health{};  ///< by partition; unlike `healthy`, ignores whether a partition moves
  std::vector<MemberStatus> members{};
  StorageStatistics statistics{};       ///< of the partitions for which this node is the primary
  std::uint64_t entries_elsewhere = 0;  ///< see `MembershipView::entries_elsewhere`
  std::optional<SearchView> search{};   ///< set while the node has no cluster
  std::string other_cluster{};          ///< see `MembershipView::other_cluster`
  std::vector<Symptom> symptoms{};      ///< see `MembershipView::symptoms`; empty in a healthy cluster
  std::string outage{};                 ///< see `MembershipView::outage`
  std::string possible_loss{};          ///< see `MembershipView::possible_loss`
  /// The number of partitions of which no member with durable storage, alive or not, is the primary or a backup.
  std::uint32_t no_durable_copy = 0;
  /// The number of `unserved` partitions that have a living primary, but fewer living copies than the minimum.
  std::uint32_t below_minimum = 0;
  std::uint64_t expiring_entries = 0;           ///< those of `statistics` that have an expiry
  std::uint64_t expiring_elsewhere = 0;         ///< those of `entries_elsewhere` that have an expiry
  std::vector<Warning> warnings{};              ///< of the whole cluster, the most important first
  Space space{};                                ///< of this node
  std::vector<CopyFault> copy_faults{};         ///< of the whole cluster; a long list is cut
  ScrubStatus scrub{};                          ///< of this node
  std::optional<Duration> protocol_raise_in{};  ///< see `MembershipView::protocol_raise_in`
  std::optional<IntentStatus> oldest_intent{};  ///< in the partitions of which this node is the primary
};

class Node final : public Table {
 public:
  /// Makes a node with its own threads, TCP transport and storage in memory. Throws std::system_error if the node
  /// cannot listen, and std::invalid_argument if an option is impossible.
  explicit Node(NodeOptions options = {});
  /// Makes a node with the given parts. The node itself makes each part that is null.
  Node(NodeOptions options, NodeParts parts);
  ~Node() override;
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Joins the cluster of the first peer that answers, or the cluster that `goal` selects. `peers` is a list as for
  /// `parse_peer_list`. The join succeeds when this node is a full member, the partitions are spread evenly again, and
  /// all living members know this. If the same join is under way already, this call waits for its result. Errors:
  /// invalid_argument (the list), unreachable, conflict (another join or a leave is under way, the name is taken,
  /// or the cluster has another value for one of this node's keys), incompatible (settings or clock), stopped,
  /// not_applied (the join was interrupted). The message tells whether this node still serves its own table or is
  /// already a member.
  void join(std::string_view peers, StatusHandler handler) { join(peers, JoinGoal::one_peer, std::move(handler)); }
  void join(std::string_view peers, JoinGoal goal, StatusHandler handler);
  /// Hands this node's partitions over to the other members. The node then refuses operations until it joins again;
  /// see `NodeOptions::refuse_after_leave`. If the node is already a
  /// cluster of one, `leave` succeeds immediately, and keeps all entries.
  /// Errors: conflict (a join or `step_aside` is under way), not_applied (there is no leader, or the leave was
  /// interrupted), outcome_unknown (the leader has not answered, so the node may still leave), stopped.
  /// A copy for which no member has room is dropped, unless it is the last one or the minimum of copies needs it.
  void leave(StatusHandler handler);
  /// Like `leave`, but drops no copy. Fails with out_of_memory, and the figures, if the other members lack the room.
  void leave_if_it_fits(StatusHandler handler);
  /// Like `leave`, for a process that is about to end. From this call on, even if it fails, the node joins no cluster
  /// (`join` fails with stopped). It also refuses nodes that want to join it, because their entries would be lost. May
  /// be called again.
  void leave_for_good(StatusHandler handler);
  /// Prepares the end of a process that will be restarted with the same data directory. The node hands over the
  /// leadership and every partition that another member can take over, but it stays a member. After success the node
  /// only forwards operations and messages, and the process should end. May be called again. Errors: conflict (a join
  /// or leave is under way), not_applied (there is no leader), stopped.
  /// The node waits for the minimum of copies as long as copies advance. If it gives up, the call succeeds with a
  /// message that says how many partitions are not served without this node. If the cluster needs this node in place
  /// of an excluded member, the node waits up to 45 s for that member. See also `NodeOptions::stop_waits_for_members`.
  /// After a failure the program may keep the node running; within 30 s it is an ordinary member again. After success a
  /// leave fails with conflict until the node has restarted.
  void step_aside(StatusHandler handler);
  /// Removes members that are down and will not return. `names` is one name, or several names with commas. The call
  /// succeeds when all living members know the result. Errors: invalid_argument (no member has that name), conflict (a
  /// member is not down, has just returned, has the last current copy of a partition or the warning `forked_member`, or
  /// another member that is down may have newer copies), not_applied (there is no leader), outcome_unknown (the leader
  /// has not answered, and may still remove the members), stopped.
  void forget(std::string_view names, StatusHandler handler);
  /// Like `forget`, but accepts the loss of data. If only these members held a partition, it continues with the newest
  /// copy that another member has kept, or begins empty. The message tells how many partitions were concerned.
  void force_forget(std::string_view names, StatusHandler handler);
  /// Makes this node the only voter. Use this only if an operator knows that a majority of the voters will never
  /// return. The cluster gets a new id. The other members enter the recovered cluster by themselves, with their copies,
  /// even if they return later. A node that has left, or waits for its former cluster, then serves as a cluster of its
  /// own. A node that refuses clients for the sake of a larger cluster serves again. Errors: conflict (this node or
  /// another member holds a lease, which proves that a majority is alive; or a join or leave is under way), stopped.
  void recover(StatusHandler handler);
  /// Makes an upgraded cluster use kNewestProtocol. From then on no member can go back to release 0.8.0. The leader
  /// does this by itself a day after the last member was upgraded. Errors: incompatible (the message names the members
  /// that are older, are down, or have `NodeOptions::keep_protocol`), not_applied (there is no leader), no_cluster,
  /// stopped, std::errc::operation_not_supported (the membership cannot raise its version, as a static one cannot).
  void raise_protocol(StatusHandler handler);
  /// Changes the cluster's number of copies and their minimum. Succeeds when the minimum is in force; further copies
  /// may still be in the making. A lower `replicas` deletes copies. Errors: invalid_argument (the numbers),
  /// incompatible (a member does not sync), conflict (too few members, or a later change came first), out_of_memory
  /// (the copies would not fit), not_applied (there is no leader), no_cluster, stopped.
  void set_copies(CopyCounts counts, StatusHandler handler);
  /// Asks all running members for a pass of the scrub, and returns at once. A member is done when its
  /// `ScrubStatus::completed` (see `fetch_statistics`) has reached the result. `NodeStatus::copy_faults` has the
  /// findings a lease later. Returns zero, and begins nothing, if this node has no lease.
  ScrubRequest verify();
  /// Blocking forms. If they fail, they throw std::system_error with the message. Inside a handler they fail with
  /// would_deadlock.
  void join(std::string_view peers, JoinGoal goal = JoinGoal::one_peer);
  void leave();
  void set_copies(CopyCounts counts);

  const std::string& name() const noexcept;
  NodeId id() const noexcept;
  /// Returns the address at which other nodes reach this node. If `NodeOptions::listen` has port 0, the result has the
  /// port that the system chose.
  Address address() const;
  /// Describes the node and its cluster. Slow, because it looks at every partition. `map` and `is_ready` are cheap.
  NodeStatus status() const;
  /// Asks the leader for the entries, bytes and usage of each member, and for the progress of joins and leaves.
  /// `handler` may be called inside this call. Errors: unreachable (this node has no lease, or the leader did not
  /// answer within 500 ms), stopped.
  void fetch_statistics(StatisticsHandler handler);
  /// Returns the newest map of this node's cluster.
  ClusterMapPtr map() const;
  /// True if this node is an active member and holds a lease at this moment, and the cluster has as many members as
  /// its minimum of copies needs. See also `NodeOptions::refuse_after_leave`.
  bool is_ready() const;
  /// Blocks until `is_ready()`. Call this before the first operation if `NodeOptions::join` is set. Throws
  /// std::system_error with what the node waits for: std::errc::timed_out, Errc::stopped (the storage has failed) or
  /// Errc::would_deadlock.
  void wait_until_ready(std::chrono::milliseconds timeout = kDefaultReadyTimeout);
  /// The same with a handler. `stop` makes it fail with Errc::cancelled. See also dht/async.h.
  void when_ready(std::chrono::milliseconds timeout, const std::stop_token& stop,
                  Function<void(std::error_code)> handler);
  /// False if the node was started with `NodeOptions::join` and has no cluster yet.
  bool has_cluster() const noexcept;
  /// True while this node is alone because it has left its cluster, or was forgotten. False again when the node
  /// joins a cluster, another node joins it, or after `recover`.
  bool has_left() const noexcept;
  /// True if a new Node can use the same storage, after `NodeOptions::on_failure` was called.
  /// A storage that replaces damaged files (`ReplacementStatus`) must first be destroyed and opened again.
  bool may_start_again() const noexcept;
  /// Returns the names of all members: this node's name first, then the other names in alphabetical order.
  std::vector<std::string> peers() const;
  /// The members, and the partitions that this node owns. The reference is valid as long as the node exists.
  Placement& placement() noexcept;
  /// The reference is valid as long as the node exists.
  const NodeMetrics& metrics() const noexcept;

 private:
  class Impl;
  friend struct detail::NodeHooks;
  friend class detail::OwnTable;

  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override;
  std::shared_ptr<pubsub::Broker> do_broker() override;
  void do_cancel(OperationId operation) override;
  void do_expect(std::span<const std::string_view> keys) override;
  std::string do_explain(std::error_code error) const override;
  Scheduler* do_time_source() override;
  // No override may be inline. g++ guesses the target of a virtual call, and a program with only dht-client would then
  // refer to the node.
  bool do_is_private_copy() const override;
  bool runs_on_this_thread() const noexcept override;

  std::unique_ptr<Impl> impl_;
};

}  // namespace dht
