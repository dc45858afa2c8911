// Node::Impl: connects the parts of a node and owns its cluster sessions.
//
// Thread rule: as in dht/node.h. The membership runs on the control strand, and calls this object on the strand, which
// is the node's scheduler. Both may be the same. The transport calls this object on the transport's threads.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>

#include <dht/node.h>

#include "base/accounting/request_memory.h"
#include "base/closable_scheduler.h"
#include "base/fork_guard.h"
#include "base/striped.h"
#include "membership/data_plane/fenced_transport.h"
#include "membership/store/membership_store.h"
#include "membership/store/protocol_floor.h"
#include "node/join/copy_throttle.h"
#include "node/join/join_upload.h"
#include "node/member_queries.h"
#include "node/parts/checked_parts.h"
#include "node/parts/discovering_transport.h"
#include "node/placement/placement_service.h"
#include "node/runtime/default_parts.h"
#include "node/runtime/memory_limit.h"
#include "node/runtime/standing.h"
#include "node/scrub/scrubber.h"
#include "node/session/founding_copy.h"
#include "node/session/operations/operation_table.h"
#include "node/session/session.h"
#include "node/session/table/partition_dropper.h"
#include "node/transactions/hot_keys.h"
#include "node/watch/cut_finder.h"
#include "node/watch/watch_service.h"
#include "pubsub/cluster_broker.h"

namespace dht {

using node::kLongestTime;

class Node::Impl final : public detail::OutcomeFinder,
                         private MembershipCallbacks,
                         private TransportReceiver,
                         private node::SessionHost {
 public:
  Impl(NodeOptions options, NodeParts parts);
  /// Fails all operations. When `stop` returns, no other thread calls this object. Call it before the destructor.
  void stop();

  const NodeOptions& options() const noexcept { return options_; }
  NodeId id() const noexcept { return id_; }
  const Address& address() const noexcept { return address_; }

  OperationId get(std::string_view key, const ReadOptions& options, GetHandler& handler, node::Scope scope = {});
  OperationId write(const WriteRequest& request, const WriteOptions& options, WriteHandler& handler,
                    node::Scope scope = {});
  OperationId transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                       TransactionHandler handler, node::Scope scope);
  wire::WriteAttempt new_attempt(std::string_view key) override;
  std::uint64_t cluster_time_ms() const { return membership_->cluster_time(strand_.now()).now_ms; }
  OperationId find_outcome(const request::FindOutcome& question, std::chrono::milliseconds deadline,
                           request::Handler<request::FindOutcome> handler) override;
  OperationId list(TableCursor from, const ListOptions& options, TablePageHandler handler, node::Scope scope = {});
  OperationId read_changes(const ChangeQuery& query, ChangePageHandler handler);
  void find_cut(CutHandler handler) { node::find_cut(watch_parts_, std::move(handler)); }
  std::shared_ptr<pubsub::Broker> broker() const noexcept { return broker_; }
  detail::Inspection& inspection() noexcept { return inspection_; }
  Membership& membership() noexcept { return *membership_; }
  Placement& placement() noexcept { return placement_; }
  void cancel(OperationId id);
  void expect(std::span<const std::string_view> keys) { current()->table().expect(keys); }
  bool runs_on_this_thread() const noexcept { return strand_.runs_on_this_thread(); }

  void join(std::string_view peers, JoinGoal goal, StatusHandler handler);
  void leave_for_good(StatusHandler handler);
  void step_aside(StatusHandler handler);
  void recover(StatusHandler handler);
  void raise_protocol(StatusHandler handler);
  void set_copies(CopyCounts counts, StatusHandler handler);
  ScrubRequest verify() { return takes_clients() ? scrubber_.request() : 0; }
  NodeStatus status() const;
  ClusterMapPtr map() const { return current()->map(); }
  /// See Node::is_ready. `map` must be the current map.
  bool is_ready(const ClusterMap& map) const;
  bool may_start_again() const noexcept { return standing_.end() == End::may_start_again; }
  bool has_failed() const noexcept { return standing_.has_failed(); }
  /// True if the other members would see this node's end as a crash, and a leave could avoid that.
  bool is_needed() const {
    return standing_.end() == End::none && has_cluster() && map()->nodes.size() > 1 && !membership_->origin().is_static;
  }
  bool is_inherited() const noexcept { return fork_.is_inherited(); }
  /// True if the housekeeping, which enforces the deadlines, is overdue.
  bool is_stalled() const;
  Scheduler& scheduler() noexcept { return strand_; }
  bool has_cluster() const noexcept { return standing_.has_cluster(); }
  bool has_left() const noexcept { return standing_.has_left(); }
  bool is_misplaced() const noexcept { return standing_.is_misplaced(); }
  bool takes_clients() const noexcept { return standing_.takes_clients(); }
  bool is_durable() const noexcept { return parts_.storage->is_durable(); }
  bool has_own_threads() const noexcept { return has_own_threads_; }
  const NodeMetrics& metrics() const noexcept { return metrics_; }

 private:
  using End = node::Standing::End;
  using SessionPtr = std::shared_ptr<node::ClusterSession>;  // shared: other threads may still use a replaced session

  // MembershipCallbacks
  void on_map(ClusterMapPtr map) override;
  void on_hand_over(PartitionId partition, Epoch epoch) override;
  NodeReport report() const override;
  void on_view(const MembershipView& view) override;
  void on_leader_answer(Duration round_trip) override;
  std::vector<NodeId> unresponsive_peers() override {
    const Instant now = strand_.now();
    std::set<NodeId> peers = current()->unresponsive_peers(now);
    broker_->add_unresponsive_peers(now, peers);
    return {peers.begin(), peers.end()};
  }
  bool is_table_whole() const override { return current()->table().serves_all(); }
  void copy_into(ClusterMapPtr target, const JoinCopyOptions& options, StatusHandler done) override;
  void on_target_map(ClusterMapPtr map) override;
  void finish_copy(StatusHandler done) override;
  void switch_to(ClusterMapPtr map) override;
  void abandon_join(Function<void()> done) override;
  void on_requested_leave() override;
  void stand_alone(ClusterMapPtr alone, StatusHandler done) override;
  void on_standing_alone() override;
  void await_takeovers(std::vector<PartitionId> partitions, Duration patience, Function<void()> done) override;
  void enter(ClusterMapPtr map) override;
  void on_lease() override;
  void on_unusable(std::string sentence, bool may_start_again) override;

  // TransportReceiver
  void on_request(const LinkInfo& from, Frame frame) override;
  void on_reply(const Peer& peer, Lane lane, Frame frame) override;
  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override;
  void on_link_closed(const LinkInfo&) override {}
  void expect(ClusterId cluster, Lane lane, std::span<const Frame> frames) noexcept override;

  // node::SessionHost
  void route_in_current_session(OperationId id) override { current()->requests().route(id); }
  void route_in(ClusterId cluster, OperationId id) override { session_in(cluster)->requests().route(id); }
  void wake_housekeeping() override;
  void wake_eviction() override;
  void wake_copies() override { copies_.wake(); }
  void wake_read_grants() override;
  void wake_placement() override { placement_.wake(); }
  bool limits_copies(Instant now) const override { return copies_.is_at_rate_limit(now); }
  void hold(ClusterId cluster, request::Hold request, node::PartitionHold::Handler handler) override;

  std::unique_ptr<Membership> make_membership();
  /// Makes the first session. Throws if the storage cannot be used.
  void open_table(const ClusterMapPtr& map);
  /// Call this before the node follows a later map. If the disk format cannot be raised, the node stops serving.
  void follow_protocol(const ClusterMap& map);
  SessionPtr current() const { return session_.load(); }
  node::PartitionTable& current_table() const { return current()->table(); }  ///< only on the strand
  /// The current table, or null while this node must own nothing.
  std::shared_ptr<const node::PartitionTable> placed_table() const;
  /// Makes `next` the current session, and returns the former one. Call this under `sessions_mutex_`.
  SessionPtr replace_session(SessionPtr next);
  /// Returns the session in `cluster` or, if there is none, the current session.
  SessionPtr session_in(ClusterId cluster) const;
  SessionPtr make_session(ClusterMapPtr map);
  base::WatchBudgets watch_budgets() const noexcept {
    return base::watch_budgets(options_.watch_history_bytes, options_.max_memory_bytes);
  }
  /// The most requests that one pass over the partitions may have in flight.
  std::size_t widest_window() const noexcept { return options_.max_requests_in_flight / 8 + 1; }
  std::error_code check_node(std::error_code own = {}, node::Scope scope = {}) const;
  std::error_code check_key(std::string_view key) const;
  std::error_code check_steps(std::span<const TransactionStep> steps) const;
  bool start_admitted(OperationId id, node::Admission::Ticket ticket, Instant waited_since);
  /// Ends operations whose deadline has passed, and gives the broker and the sessions their time. Runs on the strand,
  /// and schedules its next run.
  void run_housekeeping();
  /// Evicts entries, and schedules its next run until no member must evict. On the strand.
  void evict();
  void run_read_grants();
  void found_kept(StatusHandler done);
  void on_entered();
  /// Lets the first operations wait; see `NodeOptions::greeting_wait`.
  void begin_listening();
  void end_listening_if_due();
  /// Called when the storage has failed. Stops serving, as after a crash. Reports `sentence`, which names the cause.
  void on_storage_failed(const std::string& sentence);
  void fail_all(std::string_view sentence);
  void forget_former();
  /// On the strand, after a change of the map or of `view_`.
  void update_broker() {
    broker_->set_view(takes_clients() && !standing_.is_misplaced() ? map() : nullptr, view_.excluded,
                      standing_.is_listening());
  }
  void announce_map() {
    update_broker();
    placement_.wake();
  }

  const bool has_own_threads_;
  node::DefaultParts own_;  ///< parts that were not injected
  node::CheckedParts checked_;
  const NodeParts parts_;  ///< all parts, own or injected
  const Address address_;
  const NodeOptions options_;
  const std::optional<cluster::StoredMembership> past_;
  const NodeId id_;
  cluster::FencedTransport data_lanes_{*parts_.transport};
  NodeMetrics own_metrics_;
  NodeMetrics& metrics_ = parts_.server.metrics != nullptr ? *parts_.server.metrics : own_metrics_;
  base::ClosableScheduler strand_;
  const base::ForkGuard fork_{&strand_};
  std::atomic<Instant> housekeeping_due_{strand_.now()};
  const std::unique_ptr<base::ClosableScheduler> own_control_;  ///< null if the membership runs on `strand_`
  base::ClosableScheduler& control_ = own_control_ ? *own_control_ : strand_;
  detail::PlacementService own_placement_{parts_.scheduler};
  detail::PlacementService& placement_ = parts_.server.placement != nullptr ? *parts_.server.placement : own_placement_;
  std::optional<node::DiscoveringTransport> control_lane_;  ///< for `own_membership_`
  node::PartitionDropper drops_;
  const std::shared_ptr<RequestMemory> request_memory_;
  node::MemoryLimit memory_;
  detail::Inspection inspection_{{id_, strand_, data_lanes_}};
  node::Admission admission_{strand_, std::bind_front(&Impl::start_admitted, this)};
  std::atomic<std::size_t> list_calls_ = 0;
  std::atomic<std::size_t> outcome_questions_ = 0;  ///< `operations_.size()` leaves them out
  node::OperationTable operations_;
  node::CopyThrottle copies_;
  std::optional<cluster::ProtocolFloor> protocol_floor_;  ///< for an injected membership
  std::unique_ptr<Membership> own_membership_;            ///< the default, or a wrapper around a static one, or null
  Membership* const membership_;
  const node::WatchParts watch_parts_{id_, strand_, operations_, *membership_, [this] { return current(); }};
  node::HotKeys hot_keys_{{strand_, operations_, *request_memory_, admission_, *this, metrics_}};
  node::WatchService watches_{watch_parts_, watch_budgets()};
  const std::shared_ptr<pubsub::ClusterBroker> broker_ =
      std::make_shared<pubsub::ClusterBroker>(pubsub::ClusterBroker::Parts{
          id_, strand_, data_lanes_, *request_memory_, metrics_, options_.max_value_bytes, options_.log,
          [this] { wake_housekeeping(); }, [this] { return membership_->may_serve(strand_.now()); }});

  mutable std::mutex sessions_mutex_;
  base::StripedPointer<node::ClusterSession> session_;
  SessionPtr joining_;         ///< the session in the cluster that this node is joining
  SessionPtr former_;          ///< the session in the cluster that this node left, until its operations end
  bool needs_former_ = false;  ///< keep `former_`: its entries are not dropped yet; on the strand
  SessionPtr founding_;        ///< the session in a new cluster of one, until it has its entries; on the strand

  node::Scrubber scrubber_{{options_, strand_, *parts_.storage, *membership_,
                            std::bind_front(&Impl::current_table, this),
                            [this]() -> node::ReadGrants& { return current()->read_grants(); }}};
  std::unique_ptr<node::JoinUpload> copy_;
  std::unique_ptr<node::FoundingCopy> founding_copy_;
  std::unique_ptr<Scheduler::Timer> listening_timer_;  ///< null when the time is over
  std::unique_ptr<Scheduler::Timer> house_timer_;
  std::unique_ptr<Scheduler::Timer> eviction_timer_;
  std::unique_ptr<Scheduler::Timer> read_grants_timer_;
  node::Standing standing_{membership_->origin(), options_.refuse_after_leave};
  std::atomic<bool> is_excluded_ = false;
  std::atomic<bool> housekeeping_sleeps_ = false;  ///< `run_housekeeping` runs after 1 s, or earlier if it is woken
  std::atomic<bool> is_evicting_ = false;          ///< `evict` will run
  std::atomic<Instant> leader_heard_{Instant{Duration::min()}};
  const Instant started_ = parts_.scheduler->now();
  node::SessionView view_;
};

}  // namespace dht
