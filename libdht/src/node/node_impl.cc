#include "node/node_impl.h"

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "base/assert.h"
#include "base/handler_scope.h"
#include "base/random_id.h"
#include "membership/cluster_membership.h"
#include "wire/requested_settings.h"

namespace dht {
namespace {

void check_bytes(std::string_view setting, std::size_t value, std::size_t most) {
  if (value >= 1 && value <= most) return;
  throw std::invalid_argument(fmt::format("{} cannot be {}; it must be from 1 to {}", setting, value, most));
}

void check_least(std::string_view setting, std::int64_t value, std::int64_t least) {
  if (value >= least) return;
  throw std::invalid_argument(fmt::format("{} cannot be {}; it must be {} or more", setting, value, least));
}

void check_time(std::string_view setting, std::chrono::milliseconds value, std::chrono::milliseconds least) {
  if (value >= least && value <= kLongestTime) return;
  throw std::invalid_argument(fmt::format("{} cannot be {} ms; it must be from {} ms to a year ({} ms)", setting,
                                          value.count(), least.count(), kLongestTime.count()));
}

void check_limits(const NodeOptions& options) {
  check_bytes("max_key_bytes", options.max_key_bytes, kMaxKeyBytes);
  check_bytes("max_value_bytes", options.max_value_bytes, kMaxValueBytes);
  if (!options.metadata.empty()) check_bytes("metadata", options.metadata.size(), kMaxMetadataBytes);
  check_least("max_requests_in_flight", options.max_requests_in_flight == 0 ? 0 : 1, 1);
  check_least("max_moves_per_node", options.max_moves_per_node.value_or(1), 1);
  check_time("join_step_timeout", options.join_step_timeout, std::chrono::milliseconds(1));
  check_time("return_patience", options.return_patience, std::chrono::milliseconds(0));
}

/// `kind` is "node", "zone" or "partitioner".
void check_name_of(std::string_view kind, std::string_view name) {
  if (is_valid_name(name)) return;
  throw std::invalid_argument(
      fmt::format("\"{}\" cannot be a {}'s name; a name has 1 to {} bytes, no control characters, no comma, and no "
                  "colon or blank at the ends",
                  name, kind, kMaxNameBytes));
}

void check_options(const NodeOptions& options, const std::string& name) {
  check_limits(options);
  check_name_of("node", name);
  if (!options.zone.empty()) check_name_of("zone", options.zone);
  if (options.partitions && !is_valid_partition_count(*options.partitions)) {
    throw std::invalid_argument(
        fmt::format("{} partitions are not possible; the number must be a power of two from 1 to {}",
                    *options.partitions, kHashSlots));
  }
  const auto lease = options.lease.value_or(std::chrono::milliseconds(kShortestLeaseMs));
  if (lease < std::chrono::milliseconds(kShortestLeaseMs) || lease > std::chrono::milliseconds(kLongestLeaseMs)) {
    throw std::invalid_argument(fmt::format("a lease of {} ms is not possible; it must be from {} to {} ms",
                                            lease.count(), kShortestLeaseMs, kLongestLeaseMs));
  }
  const std::uint32_t replicas = options.replicas.value_or(kDefaultReplicas);
  if (replicas == 0 || replicas > kMostReplicas) {
    throw std::invalid_argument(
        fmt::format("{} copies are not possible; the number must be from 1 to {}", replicas, kMostReplicas));
  }
}

NodeOptions completed(NodeOptions options, const Address& address, const Partitioner& partitioner,
                      const Storage& storage) {
  if (options.name.empty()) options.name = to_string(address);
  check_options(options, options.name);
  if (options.when_full == WhenFull::evict && storage.is_durable()) {
    throw std::invalid_argument(
        "a node that keeps its entries on disk cannot ask for eviction: a delete frees no disk space at once. Start it "
        "without this option, or without the directory");
  }
  check_name_of("partitioner", partitioner.name());
  return options;
}

wire::RequestedSettings requested_settings(const NodeOptions& options, const Partitioner& partitioner) {
  wire::RequestedSettings requested{.partitions = options.partitions,
                                    .replicas = options.replicas,
                                    .when_full = options.when_full,
                                    .partitioner = std::string(partitioner.name())};
  if (options.lease) requested.lease_ms = static_cast<std::uint32_t>(options.lease->count());
  return requested;
}

/// Returns what this node stored before its restart, or nullopt if the node is new. Throws if `options` conflict with
/// the stored settings.
std::optional<cluster::StoredMembership> recall(Storage& storage, const NodeOptions& options,
                                                const Partitioner& partitioner) {
  auto past = cluster::recall(storage);
  if (!past) return past;
  const auto conflict = wire::find_conflict(requested_settings(options, partitioner), past->map->settings);
  if (conflict) {
    throw std::invalid_argument(
        fmt::format("this node has {}, but its stored data belongs to a cluster that was founded with {}, which is "
                    "fixed; nothing was changed. {}, or with an empty directory",
                    conflict->own, conflict->founded, conflict->cure));
  }
  return past;
}

NodeId choose_id(const NodeOptions& options, const NodeParts& given,
                 const std::optional<cluster::StoredMembership>& past, Scheduler& scheduler) {
  if ((given.membership != nullptr) != static_cast<bool>(options.id)) {
    throw std::invalid_argument(
        "NodeOptions::id must be set with an injected membership, and only then: any other node has an id of its own");
  }
  if (options.id) return options.id;
  return past ? past->id : base::random_id<NodeId>(scheduler);
}

std::vector<NamedAddress> parse_join_list(std::string_view list) {
  std::string bad_item;
  auto peers = parse_peer_list(list, &bad_item);
  if (peers) return *std::move(peers);
  throw std::invalid_argument(
      fmt::format("\"{}\" in the list of nodes to join is neither HOST:PORT nor NAME:HOST:PORT", bad_item));
}

void check_reachable(const NodeOptions& options, const Address& address) {
  if (options.join.empty() || !node::is_wildcard(address)) return;
  throw std::invalid_argument(
      fmt::format("this node cannot join other nodes: it listens on {}, which is no address that they can connect to. "
                  "Start it with an address to advertise",
                  to_string(address)));
}

cluster::MemberOptions member_options(const NodeOptions& options, NodeId id, const Address& address, Storage& storage,
                                      const Partitioner& partitioner,
                                      const std::optional<cluster::StoredMembership>& past) {
  check_reachable(options, address);
  const bool had_cluster = past && !past->founding;
  return {.id = id,
          .name = options.name,
          .address = address,
          .zone = options.zone,
          .metadata = options.metadata,
          .is_reachable = !node::is_wildcard(address),
          .requested = requested_settings(options, partitioner),
          .step_timeout = options.join_step_timeout,
          .max_moves_per_node = options.max_moves_per_node,
          .return_patience = options.return_patience,
          .log = options.log,
          .storage = &storage,
          .past = had_cluster ? past : std::nullopt,
          .join = parse_join_list(options.join),
          .expect = options.expect,
          .founding = past && past->founding ? *past->founding : agreement::FoundingVoterState{}};
}

void check_partitioner(const Partitioner& partitioner, const ClusterMap& map) {
  if (partitioner.name() == map.settings.partitioner) return;
  throw std::invalid_argument(
      fmt::format("this node's partitioner is \"{}\", but the cluster's is \"{}\"; nothing was changed. "
                  "Start it with the cluster's partitioner",
                  partitioner.name(), map.settings.partitioner));
}

std::uint64_t limit_of_requests(const NodeOptions& options) {
  if (options.max_memory_bytes == 0) return options.max_request_bytes;
  return std::min(options.max_request_bytes, options.max_memory_bytes / 10);
}

}  // namespace

Node::Impl::Impl(NodeOptions options, NodeParts given)
    : own_(options, given),
      parts_(own_.parts(given)),
      address_(own_.advertised(options)),
      options_(completed(std::move(options), address_, *parts_.partitioner, *parts_.storage)),
      past_(parts_.membership != nullptr ? std::nullopt : recall(*parts_.storage, options_, *parts_.partitioner)),
      id_(choose_id(options_, given, past_, *parts_.scheduler)),
      strand_(*parts_.scheduler),
      drops_(*parts_.storage, strand_),
      request_memory_(limit_of_requests(options_)),
      memory_(options_.max_memory_bytes, options_.max_value_bytes, *parts_.storage),
      copies_(
          strand_, [this] { return current()->copies().give_chunk(options_.move_bytes_per_s); },
          options_.move_bytes_per_s),
      own_membership_(parts_.membership != nullptr
                          ? nullptr
                          : cluster::make_cluster_membership(
                                member_options(options_, id_, address_, *parts_.storage, *parts_.partitioner, past_),
                                strand_, *parts_.transport)),
      membership_(parts_.membership != nullptr ? parts_.membership : own_membership_.get()),
      has_cluster_(parts_.membership != nullptr || options_.join.empty() || (past_ && !past_->founding)) {
  const ClusterMapPtr map = membership_->map();
  check_partitioner(*parts_.partitioner, *map);
  replace_session(make_session(map));
  past_ && !past_->founding ? session_->follower().restore() : session_->follower().begin_empty_table();
  parts_.transport->start({id_, map->cluster, address_}, *this);
  membership_->start(*this);
  strand_.post([this] { run_housekeeping(); });
  parts_.storage->on_failure([this](std::string sentence) {
    has_failed_ = true;
    strand_.post([this, sentence = std::move(sentence)] { on_storage_failed(sentence); });
  });
  own_.start();
}

void Node::Impl::stop() {
  const base::HandlerScope scope;  // handlers are called below
  parts_.storage->on_failure(nullptr);
  own_.stop();
  strand_.close();
  parts_.transport->stop();
  membership_->stop();
  for (const node::OperationPtr& operation : operations_.take_all(true)) {
    operation->fail(operation->given_up(Errc::stopped));
  }
  // Close the replicas here: this waits for running storage handlers, which may still call this node.
  for (const SessionPtr& session : {session_, joining_, former_, founding_}) {
    if (session) session->table().close_replicas();
  }
}

Node::Impl::SessionPtr Node::Impl::make_session(ClusterMapPtr map) {
  const node::SessionParts parts{
      id_,          *this,       strand_, *parts_.transport, *parts_.storage, drops_,      *parts_.partitioner,
      *membership_, operations_, memory_, request_memory_,   metrics_,        options_.log};
  return std::make_shared<node::ClusterSession>(parts, std::move(map));
}

Node::Impl::SessionPtr Node::Impl::current() const {
  std::lock_guard lock(sessions_mutex_);
  return session_;
}

Node::Impl::SessionPtr Node::Impl::replace_session(SessionPtr next) {
  memory_.set_when_full(next->map()->settings.when_full);
  return std::exchange(session_, std::move(next));
}

Node::Impl::SessionPtr Node::Impl::session_in(ClusterId cluster) const {
  std::lock_guard lock(sessions_mutex_);
  for (const SessionPtr& session : {session_, joining_, former_}) {
    if (session && session->cluster() == cluster) return session;
  }
  return session_;
}

// Membership.

void Node::Impl::join(std::string_view peers, JoinGoal goal, StatusHandler handler) {
  const base::HandlerScope scope;
  std::string bad_item;
  auto list = parse_peer_list(peers, &bad_item);
  if (!list || list->empty()) {
    const std::string reason =
        list ? std::string("the list of peers is empty")
             : fmt::format("\"{}\" in the list of peers is neither HOST:PORT nor NAME:HOST:PORT", bad_item);
    return handler({Errc::invalid_argument, reason + "; nothing was changed"});
  }
  if (node::is_wildcard(address_)) {
    return handler({Errc::invalid_argument,
                    fmt::format("this node listens on {}, which is no address that other nodes can connect to; nothing "
                                "was changed. Start the node with an address to advertise",
                                to_string(address_))});
  }
  membership_->join(std::move(*list), goal, std::move(handler));
}

void Node::Impl::leave(StatusHandler handler) { membership_->leave(std::move(handler)); }

void Node::Impl::leave_for_good(StatusHandler handler) { membership_->leave_for_good(std::move(handler)); }

void Node::Impl::step_aside(StatusHandler handler) {
  strand_.post([this] { current()->retained().expect_stop(true); });
  membership_->step_aside([this, handler = std::move(handler)](Status status) mutable {
    if (status && status.code != Errc::stopped) strand_.post([this] { current()->retained().expect_stop(false); });
    handler(std::move(status));
  });
}

void Node::Impl::forget(std::string name, StatusHandler handler) {
  membership_->forget(std::move(name), std::move(handler));
}

void Node::Impl::recover(StatusHandler handler) { membership_->recover(std::move(handler)); }

void Node::Impl::on_map(ClusterMapPtr map) {
  const SessionPtr session = current();
  if (map->is_or_was(session->cluster())) {
    if (map->leader != session->map()->leader) ++metrics_.leader_changes;
    session->follower().adopt(map);
  }
  wake_housekeeping();
}

void Node::Impl::on_leader_answer(Duration round_trip) {
  leader_heard_ = strand_.now();
  metrics_.peer_round_trip.add(round_trip);
}

void Node::Impl::on_hand_over(PartitionId partition, Epoch epoch) {
  const SessionPtr session = current();
  if (partition >= session->table().size()) return;
  session->table().reenter(partition, [epoch](auto& replica, auto& effects) { replica.stop(epoch, effects); });
}

NodeReport Node::Impl::report() const {
  NodeReport report = current()->report();
  report.usage.uptime_ms =
      static_cast<std::uint64_t>((parts_.scheduler->now() - started_) / std::chrono::milliseconds(1));
  return report;
}

void Node::Impl::copy_into(ClusterMapPtr target, const JoinCopyOptions& options, StatusHandler done) {
  auto joining = make_session(std::move(target));
  {
    std::lock_guard lock(sessions_mutex_);
    joining_ = joining;
  }
  wake_housekeeping();
  copy_ = std::make_unique<node::JoinUpload>(strand_, operations_, *current(), *joining, options,
                                             options_.join_step_timeout);
  copy_->start(std::move(done));
}

void Node::Impl::on_target_map(ClusterMapPtr map) {
  if (joining_) joining_->follower().adopt(map);
}

void Node::Impl::finish_copy(StatusHandler done) {
  current()->table().pause();
  copy_->finish(std::move(done));
}

void Node::Impl::switch_to(ClusterMapPtr map) {
  DHT_ASSERT(joining_ && joining_->cluster() == map->cluster);
  joining_->follower().adopt(map);
  copy_.reset();
  SessionPtr own;
  SessionPtr earlier;  // the old session, if the node was in the same cluster before
  {
    std::lock_guard lock(sessions_mutex_);
    own = replace_session(std::exchange(joining_, nullptr));
    if (former_ && former_->cluster() == session_->cluster()) earlier = std::exchange(former_, nullptr);
  }
  has_cluster_ = true;
  own->retire();
  if (earlier) earlier->retire();
  membership_->report_within(Duration::zero());  // the leader gives this node partitions only after this report
}

void Node::Impl::abandon_join(Function<void()> done) {
  current()->resume();
  copy_->undo([this, done = std::move(done)]() mutable {
    copy_.reset();
    SessionPtr given_up;
    {
      std::lock_guard lock(sessions_mutex_);
      given_up = std::exchange(joining_, nullptr);
    }
    // End the join's batches with an error: `retire` would route them to this node's own table.
    for (const node::OperationPtr& operation : operations_.take_in(given_up->cluster()))
      operation->fail(Errc::not_applied);
    given_up->retire();
    done();
  });
}

void Node::Impl::stand_alone(ClusterMapPtr alone, StatusHandler done) {
  founding_ = make_session(std::move(alone));
  current()->drain([this, done = std::move(done)]() mutable { found_kept(std::move(done)); });
}

void Node::Impl::found_kept(StatusHandler done) {
  founding_copy_ = std::make_unique<node::FoundingCopy>(*current(), *founding_);
  founding_copy_->start([this, done = std::move(done)]() mutable {
    founding_copy_.reset();
    SessionPtr left;
    SessionPtr earlier;  // destroyed after the lock is released
    {
      std::lock_guard lock(sessions_mutex_);
      left = replace_session(std::exchange(founding_, nullptr));
      earlier = std::exchange(former_, left);
    }
    needs_former_ = parts_.storage->is_durable();
    left->detach();
    wake_housekeeping();
    done({});
  });
}

void Node::Impl::enter(ClusterMapPtr map) {
  const auto session = make_session(std::move(map));
  SessionPtr unused;
  {
    std::lock_guard lock(sessions_mutex_);
    unused = replace_session(session);
  }
  session->follower().begin_empty_table();
  has_cluster_ = true;
  unused->retire();
  wake_housekeeping();
}

void Node::Impl::on_standing_alone() {
  if (std::exchange(needs_former_, false)) former_->retained().drop_all_kept();
}

void Node::Impl::on_lease() {
  if (const SessionPtr session = current(); !session->table().is_paused()) session->resume();
}

void Node::Impl::on_storage_failed(const std::string& sentence) {
  membership_->fall_silent();
  if (options_.log) {
    options_.log(LogLevel::error, fmt::format("the storage has failed, and this node refuses all requests; other "
                                              "members take over the partitions that they have copies of. {}",
                                              sentence));
  }
  fail_all(sentence);
}

void Node::Impl::on_unusable(std::string sentence, bool may_start_again) {
  has_failed_ = true;
  may_start_again_ = may_start_again;
  fail_all(sentence);
}

void Node::Impl::fail_all(std::string_view sentence) {
  for (const node::OperationPtr& operation : operations_.take_all(false))
    operation->fail(operation->given_up(Errc::not_applied));
  if (options_.on_failure) options_.on_failure(sentence);
}

void Node::Impl::forget_former() {
  SessionPtr former;
  std::lock_guard lock(sessions_mutex_);
  former.swap(former_);
}

// The transport.

void Node::Impl::on_request(const LinkInfo& from, Frame frame) {
  const base::HandlerScope scope;
  if (from.lane == Lane::control) {
    strand_.post([this, from, type = frame.type, payload = std::string(frame.payload)]() mutable {
      membership_->on_request(from, type, std::move(payload));
    });
    return;
  }
  current()->on_request(from, frame);
}

void Node::Impl::on_reply(const Peer& peer, Lane lane, Frame frame) {
  const base::HandlerScope scope;
  if (lane == Lane::control) {
    strand_.post([this, peer, type = frame.type, payload = std::string(frame.payload)]() mutable {
      membership_->on_reply(peer, type, std::move(payload));
    });
    return;
  }
  session_in(peer.cluster)->on_reply(peer, lane, frame);
}

void Node::Impl::on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) {
  const base::HandlerScope scope;
  if (lane == Lane::control) {
    strand_.post([this, peer, connection, reason] { membership_->on_broken(peer, connection, reason); });
    return;
  }
  session_in(peer.cluster)->on_broken(peer, lane, connection, reason);
}

void Node::Impl::expect(ClusterId cluster, Lane lane, std::span<const Frame> frames) noexcept {
  if (lane != Lane::control) session_in(cluster)->table().expect_frames(frames);
}

}  // namespace dht
