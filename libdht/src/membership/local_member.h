// LocalMember: what all parts of a membership share, such as the node's id, its newest map, and calls to the leader.
//
// Thread rule: one strand, except `map`, `view` and `set_view`, which may be called from any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/log.h>
#include <dht/membership.h>
#include <dht/scheduler.h>
#include <dht/storage.h>
#include <dht/transport.h>

#include "lease/cluster_clock.h"
#include "lease/time_poll.h"
#include "membership/confinement.h"
#include "membership/control_client.h"
#include "membership/data_plane.h"
#include "membership/former_members.h"
#include "membership/loop_watchdog.h"
#include "membership/membership_store.h"
#include "membership/peer_filter.h"
#include "membership/restart_record.h"
#include "membership/rollback_detector.h"

namespace dht::cluster {

class FencedTransport;

struct MemberOptions {
  NodeId id{};
  std::string name{};
  Address address{};
  std::string zone{};
  std::string metadata{};
  /// True if other nodes can connect to `address`. If false, the node stays a cluster of one.
  bool is_reachable = true;
  wire::RequestedSettings requested{};
  Duration step_timeout{};  ///< the time limit for one step of a join or leave
  std::optional<std::uint32_t> max_moves_per_node{};
  Duration return_patience{};  ///< see LeaderOptions
  LogSink log{};
  /// Stores the membership, so that it survives a restart. If null, nothing is stored. Must outlive the LocalMember.
  Storage* storage = nullptr;
  /// The membership that an earlier process of the node has stored in `storage`, or nullopt.
  std::optional<StoredMembership> past{};
  /// The addresses at which a new node looks for its cluster. If there are none, it founds a cluster of one at once.
  std::vector<NamedAddress> join{};
  std::uint32_t expect = 0;  ///< see NodeOptions::expect
  /// The node's votes on a founding, stored by an earlier process that had no cluster.
  agreement::FoundingVoterState founding{};
  /// The lease of a cluster that this node founds, if `requested` has none.
  std::optional<std::chrono::milliseconds> default_lease{};
  bool keeps_protocol = false;  ///< see NodeOptions::keep_protocol
  bool refuses_after_leave = false;
  bool forwards_after_last_leave = false;
  /// The node's strand, if it is not that of the membership.
  Scheduler* data_strand = nullptr;
  std::vector<Scheduler*> watched_loops{};   ///< see LoopWatchdog
  DurationHistogram* loop_delays = nullptr;  ///< see NodeMetrics::loop_delay
  FencedTransport* data_lanes = nullptr;     ///< see Confinement
  bool discovers_seeds = false;              ///< the names of `join` can be resolved, but not connected to
};

/// In a cluster of up to this size, each node greets all other nodes and stores their counts of claims. In a larger
/// cluster a node greets a sample of about this size, and only the voters store all claims.
inline constexpr std::size_t kSmallCluster = 16;

class LocalMember {
 public:
  LocalMember(MemberOptions options, Scheduler& scheduler, Transport& transport);
  ~LocalMember();

  const MemberOptions& options() const noexcept { return options_; }
  /// True if the node starts without a cluster and has to look for one.
  bool begins_seeking() const noexcept { return !has_past() && !options_.join.empty(); }
  /// The names of `join`, or the addresses that the discovery has last given for them, and then `others`.
  std::vector<Address> seeds_and(const std::vector<Address>& others) const;
  void note_resolved_seed(const Address& name, const std::vector<Address>& addresses) {
    resolved_seeds_[name] = addresses;
  }
  NodeId id() const noexcept { return options_.id; }
  Scheduler& scheduler() noexcept { return scheduler_; }
  Transport& transport() noexcept { return transport_; }
  ControlClient& calls() noexcept { return calls_; }
  MembershipStore& store() noexcept { return store_; }
  RollbackDetector& rollbacks() noexcept { return rollbacks_; }
  RestartRecord& restart_record() noexcept { return restart_record_; }
  Confinement& confinement() noexcept { return confinement_; }
  PeerFilter& filter() noexcept { return filter_; }
  const MapHistory& history() const noexcept { return history_; }
  const FormerMembers& former_members() const noexcept { return former_members_; }
  /// Stores what a start at a new address has changed. Call it before the node makes a claim or takes a map.
  void note_start();

  /// A random number, never zero, that identifies this process of the node.
  std::uint64_t boot() const noexcept { return boot_; }
  bool skips_syncs() const noexcept { return store_.is_durable() && !options_.storage->syncs_answers(); }
  /// True if an earlier process of the node has stored a membership.
  bool has_past() const noexcept { return options_.past.has_value(); }
  /// True if `map` names this node as the leader, but means an earlier process of the node. This process must first be
  /// elected itself.
  bool names_former_process(const ClusterMap& map) const;

  void set_client(MembershipCallbacks& client) noexcept { data_.attach(client); }
  DataPlane& data() noexcept { return data_; }
  LoopWatchdog& loops() noexcept { return loops_; }
  /// True while other members should take this node's work, because one of its event loops stands still.
  bool is_stalled() const { return loops_.is_stalled() && map()->nodes.size() > 1; }

  ClusterMapPtr map() const;
  Duration lease() const;
  /// Takes a newer map of the same cluster and passes it to the client. If the map lacks this node, and the node did
  /// not ask to leave, the cluster has removed the node: then only calls `on_forgotten`. Returns false if the map is
  /// not newer, or is of another cluster.
  bool adopt(const ClusterMapPtr& map);
  /// Sets the functions that `adopt` calls: the first after a new map, the second if the cluster has removed this node.
  void set_map_handlers(Function<void()> on_adopted, Function<void()> on_forgotten);
  /// While `expected` is true, `adopt` takes a map that lacks this node like any other map.
  void expect_removal(bool expected) noexcept { expects_removal_ = expected; }
  /// Moves this node into the cluster of `map`. The caller must tell the client.
  void become(const ClusterMapPtr& map);

  /// Passes the leader's orders to the client.
  void hand_over(std::vector<wire::HandOverOrder> orders);

  /// Call it before `map` may be sent to another node, because a node of an older protocol version must not get it.
  void exclude_older_peers(const ClusterMap& map) {
    if (map.least_protocol > least_protocol_) set_least_protocol(map.least_protocol);
  }

  /// The newest known map of the cluster that this node is joining, or null.
  const ClusterMapPtr& target() const noexcept { return target_; }
  void set_target(ClusterMapPtr map);

  /// If a received call has its map as differences, sets `call.map`. If that is not possible, returns a refusal with
  /// the digest of this node's map.
  std::optional<wire::Answer> expand_map(wire::Call& call);
  /// Replaces the answer's map by differences from the caller's map, if this node has these differences.
  void shorten_map(wire::Answer& answer, std::uint64_t callers_digest);

  MembershipView view() const;
  void set_view(MembershipView view);

  /// The time of this node's cluster.
  const lease::ClusterClock& clock() const noexcept { return clock_; }
  /// Both bounds of `clock()`, rounded outwards. May be called from any thread.
  ClusterTime cluster_time(Instant now, Instant lease_since) const noexcept;
  /// Takes the time in a leader's answer, which this node asked for at the moment `asked`. `cluster` is this node's
  /// cluster or the one that it is joining.
  void note_time(ClusterId cluster, const wire::Answer& answer, Instant asked);
  /// How far the time of the cluster that this node is joining is ahead of the time of its own cluster, at most.
  std::chrono::milliseconds target_time_ahead() const noexcept;
  /// Stores the cluster's time, for the case that all members are restarted.
  void keep_time();
  /// From now on `clock()` shows the time of this node's cluster, and is no estimate.
  void trust_clock() { clock_table_ = map()->table(); }
  /// Fills in this node's reading for the TimePoll of another node.
  void tell_time(wire::Sender& sender) const;
  /// Corrects the estimate of a restarted node by the reading of another member.
  void poll_time(const wire::Sender& sender);
  /// The same for a member of release 0.4.0, which tells only its wall clock.
  void poll_wall_clock(NodeId node, std::uint64_t wall_ms);

  /// Returns a call with this node's record filled in.
  wire::Call make_call(wire::CallKind kind) const;
  /// The peer for `node`: its address, its id and the cluster of `map`. Empty if `map` does not list the node.
  Peer peer_of(const ClusterMap& map, NodeId node) const;
  /// Notes the present address of `node`. If the map has another address, calls try both in turn until one answers. So
  /// nodes that were restarted at new addresses find each other before a leader changes the map. The map's address
  /// stays in use, because a second process of the node may have told the new one.
  void note_address(NodeId node, const Address& address);

  /// Checks that `node` answers at the address that it advertises. If not, other nodes could never connect to `node`,
  /// and `handler` receives a refusal with the reason. Otherwise `handler` receives nullopt.
  void check_address(const NodeRecord& node, Duration timeout,
                     Function<void(std::optional<wire::Answer> refused)> handler);

  using AnswerHandler = Function<void(wire::Answer)>;
  /// Sends `call` to the leader of the cluster of `map`. If the answer is "try later" or does not come, sends the call
  /// again after a pause, perhaps to a new leader. Stops when no leader has answered for `patience`. `handler` receives
  /// the last answer.
  void ask_leader(ClusterMapPtr map, wire::Call call, Duration patience, AnswerHandler handler);
  /// Picks another node of `map` at random, and asks at its address for the newest map. `handler` receives the map from
  /// the answer, or null. If `map` lists no other node, `handler` is not called.
  void ask_other_node(const ClusterMap& map, Function<void(ClusterMapPtr)> handler);
  /// Sets the function that answers this node's own calls to the leader while the node itself leads.
  void set_ask_self(Function<void(wire::Call, AnswerHandler)> ask_self) { ask_self_ = std::move(ask_self); }

  /// Notes that the leader of `cluster` has just answered. This node is in that cluster, or is joining it.
  void note_leader_heard(ClusterId cluster) { heard_[cluster] = scheduler_.now(); }
  /// The time when the leader of `cluster` last answered; the smallest Instant if it never has.
  Instant leader_heard(ClusterId cluster) const;

  /// A random duration from 0.5 to 1.5 times `about`.
  Duration jittered(Duration about);
  /// Runs `task` after `delay`, unless this object is destroyed or stopped first.
  void later(Duration delay, Function<void()> task);
  void log(LogLevel level, std::string_view line) const;
  /// Ends every call and drops every delayed task.
  void stop();

 private:
  struct RetriedCall;
  MapHistory& history_for(const Peer& peer) {
    return target_ && peer.cluster == target_->cluster ? *target_history_ : history_;
  }
  void set_least_protocol(std::uint16_t version) { transport_.set_least_protocol(least_protocol_ = version); }
  bool has_moved();
  std::chrono::milliseconds estimate_time(std::uint64_t wall_ms);
  void ask(std::shared_ptr<RetriedCall> question);
  ClusterMapPtr newest_of(const ClusterMapPtr& known) const;
  void on_word(std::shared_ptr<RetriedCall> question, std::error_code error, wire::Answer answer);

  const MemberOptions options_;
  Scheduler& scheduler_;
  Transport& transport_;
  std::map<Address, std::vector<Address>> resolved_seeds_;  ///< by name
  PeerFilter filter_{*this};
  ControlClient calls_;
  MembershipStore store_;
  RollbackDetector rollbacks_;
  RestartRecord restart_record_{options_.storage, scheduler_};
  Confinement confinement_{*this, has_moved()};
  const std::uint64_t boot_;
  DataPlane data_{scheduler_, options_.data_strand};
  LoopWatchdog loops_{options_.watched_loops, options_.loop_delays, options_.log};
  Function<void(wire::Call, AnswerHandler)> ask_self_;
  Function<void()> on_adopted_;
  Function<void()> on_forgotten_;
  bool expects_removal_ = false;
  std::uint16_t least_protocol_ = kBaseProtocol;
  FormerMembers former_members_;
  ClusterMapPtr target_;
  lease::ClusterClock clock_;
  const Duration estimate_ahead_ =
      clock_.at({});         ///< of `Instant::since_start`, by this node's wall clock at its start
  ClusterId clock_table_{};  ///< see `trust_clock`
  lease::TimePoll time_poll_;
  std::optional<lease::ClusterClock> target_clock_;  ///< set when the leader of `target_` has told its time
  std::map<ClusterId, Instant> heard_;
  struct MovedAddress {
    Address address{};
    Address before{};        ///< the address in this node's map
    bool is_silent = false;  ///< true while calls use the address in the map, because `address` has not answered
  };
  void on_silence(const Peer& peer);
  std::map<NodeId, MovedAddress> moved_;
  std::uint64_t last_task_ = 0;
  std::map<std::uint64_t, std::unique_ptr<Scheduler::Timer>> delayed_;

  mutable std::mutex mutex_;
  ClusterMapPtr map_;
  MembershipView view_;

  MapHistory history_;                        ///< ends with `map_`
  std::optional<MapHistory> target_history_;  ///< ends with `target_`
};

}  // namespace dht::cluster
