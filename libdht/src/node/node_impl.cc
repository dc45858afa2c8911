#include "node/node_impl.h"

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "base/handler_scope.h"
#include "base/random_id.h"
#include "membership/cluster_membership.h"
#include "membership/recovery/old_files.h"
#include "node/runtime/node_setup.h"
#include "node/runtime/static_member.h"
#include "node/runtime/stored_partitions.h"
#include "node/session/transactions/old_intents.h"

namespace dht {
namespace {

NodeId choose_id(const NodeOptions& options, const NodeParts& given,
                 const std::optional<cluster::StoredMembership>& past, Scheduler& scheduler) {
  if ((given.membership != nullptr) != static_cast<bool>(options.id)) {
    throw std::invalid_argument(
        "NodeOptions::id must be set with an injected membership, and only then: any other node has an id of its own");
  }
  if (options.id) return options.id;
  return past ? past->id : base::random_id<NodeId>(scheduler);
}

void check_partitioner(const Partitioner& partitioner, const ClusterMap& map) {
  if (partitioner.name() == map.settings.partitioner) return;
  throw std::invalid_argument(
      fmt::format("this node's partitioner is \"{}\", but the cluster's is \"{}\"; nothing was changed. "
                  "Start it with the cluster's partitioner",
                  partitioner.name(), map.settings.partitioner));
}

/// For an injected membership, which may know no minimum.
void check_minimum(const NodeOptions& options, const ClusterMap& map) {
  const std::uint32_t minimum = options.min_copies.value_or(1);
  if (minimum == 1 || map.copies != CopySettings{}) return;
  throw std::invalid_argument(
      fmt::format("NodeOptions::min_copies is {}, but the map of the injected membership has no minimum; nothing was "
                  "changed. Remove the option",
                  minimum));
}

/// For the first map of an injected membership that is not static.
void follow_first_protocol(cluster::ProtocolFloor& floor, const Membership& membership, const LogSink& log) {
  const ClusterMapPtr map = membership.map();
  if (floor.is_above(*map)) {
    if (!membership.origin().is_restored) throw std::invalid_argument(cluster::describe_lowered_protocol(*map));
    if (log) log(LogLevel::warning, cluster::describe_lowered_protocol(*map));  // the stored map may be an old one
  }
  if (const std::string failure = floor.follow(*map); !failure.empty())
    throw std::system_error(std::make_error_code(std::errc::io_error), failure);
}

/// The failover of a home normally ends an intent before it is two leases old.
std::optional<Warning> warn_of_intent(NodeId self, const std::optional<IntentStatus>& intent, const ClusterMap& map) {
  if (!intent || intent->age < 2 * std::chrono::milliseconds(map.settings.lease_ms)) return std::nullopt;
  return Warning{.kind = Warning::Kind::blocking_intent,
                 .node = self,
                 .count = static_cast<std::uint32_t>(intent->keys),
                 .duration_ms = static_cast<std::uint64_t>(intent->age / std::chrono::milliseconds(1)),
                 .partition = intent->partition,
                 .home = intent->home};
}

/// False if the system chooses the port, so that no cluster can know it.
bool has_known_address(const NodeOptions& options) {
  return !options.advertise.empty() || !options.listen.ends_with(":0");
}

std::shared_ptr<RequestMemory> make_request_memory(const NodeOptions& options) {
  const std::uint64_t most = options.max_memory_bytes == 0 ? UINT64_MAX : options.max_memory_bytes / 10;
  return std::make_shared<RequestMemory>(std::min(options.max_request_bytes, most));
}

}  // namespace

Node::Impl::Impl(NodeOptions options, NodeParts given)
    : has_own_threads_(given.scheduler == nullptr),
      own_(options, given),
      checked_(own_.parts(given), options),
      parts_(checked_.parts()),
      address_(own_.advertised(options)),
      options_(node::completed(std::move(options), address_, *parts_.partitioner, *parts_.storage)),
      past_(parts_.membership != nullptr ? std::nullopt : node::recall(*parts_.storage, options_, *parts_.partitioner)),
      id_(choose_id(options_, given, past_, *parts_.scheduler)),
      strand_(*parts_.scheduler),
      own_control_(parts_.control_scheduler != nullptr
                       ? std::make_unique<base::ClosableScheduler>(*parts_.control_scheduler)
                       : nullptr),
      drops_(*parts_.storage, strand_),
      request_memory_(parts_.server.request_memory ? parts_.server.request_memory : make_request_memory(options_)),
      memory_(options_.max_memory_bytes, options_.max_value_bytes, *parts_.storage),
      copies_(
          strand_, [this] { return current()->copies().give_chunk(options_.move_bytes_per_s); },
          options_.move_bytes_per_s, metrics_.copied_bytes),
      own_membership_(make_membership()),
      membership_(own_membership_ ? own_membership_.get() : parts_.membership) {
  const ClusterMapPtr map = membership_->map();
  check_partitioner(*parts_.partitioner, *map);
  check_minimum(options_, *map);
  try {
    open_table(map);
  } catch (...) {
    // The program's event loop and the storage's threads may already run tasks of this object.
    control_.close();
    strand_.close();
    if (const SessionPtr session = current()) session->table().close_replicas();
    throw;
  }
  inspection_.keeps_table = membership_->origin().keeps_table;
  inspection_.old_intents = [this] {
    const SessionPtr session = current();
    if (!session->oldest_intent()) return std::vector<base::OldIntent>();
    return node::list_old_intents(session->table(), strand_.now());
  };
  const MembershipOrigin origin = membership_->origin();
  const bool awaits_greeting =
      has_known_address(options_) && options_.greeting_wait > std::chrono::milliseconds::zero();
  if (origin.may_be_greeted && (awaits_greeting || origin.is_misplaced)) begin_listening();
  update_broker();
  parts_.transport->start({id_, map->cluster, address_}, *this);
  membership_->start(*this);
  strand_.post([this] { run_housekeeping(); });
  parts_.storage->on_failure([this](std::string sentence) {
    standing_.on_end(End::failed);
    strand_.post([this, sentence = std::move(sentence)] { on_storage_failed(sentence); });
  });
  own_.start();
  placement_.attach({parts_.scheduler, std::bind_front(&Impl::placed_table, this)});
}

void Node::Impl::begin_listening() {
  standing_.set_listening(true);
  current()->table().pause();
  strand_.post([this] {
    listening_timer_ = strand_.call_later(options_.greeting_wait, [this] {
      listening_timer_.reset();
      end_listening_if_due();
    });
  });
}

/// A join that is copying ends the pause by itself.
void Node::Impl::end_listening_if_due() {
  if (!standing_.is_listening() || standing_.is_misplaced() || copy_) return;
  const bool has_waited = strand_.now() - started_ >= options_.greeting_wait && !listening_timer_;
  if (!has_waited && map()->nodes.size() == 1) return;
  standing_.set_listening(false);
  current()->resume();
  announce_map();
}

void Node::Impl::on_entered() {
  standing_.on_entered();
  standing_.set_listening(false);
  inspection_.keeps_table = false;
  announce_map();
}

void Node::Impl::open_table(const ClusterMapPtr& map) {
  if (parts_.storage->replacement().is_unreadable && membership_->origin().has_cluster)
    throw std::system_error(Errc::corrupt, parts_.storage->damage());
  if (membership_->origin().is_restored) checked_.find_unlisted(*map, id_);
  if (!own_membership_) {
    node::check_stored_partitions(*parts_.storage, *membership_, id_, options_.log);
    follow_first_protocol(*protocol_floor_, *membership_, options_.log);
  }
  replace_session(make_session(map));
  // An injected membership may have no leader that decides on suspect copies.
  if (parts_.membership == nullptr && membership_->origin().is_restored) current()->suspects().begin();
  membership_->origin().is_restored ? current()->follower().restore() : current()->follower().begin_empty_table();
  // Only now, because `restore` follows the stored map, and the membership takes no calls before its start.
  if (parts_.storage->is_durable())
    drops_.set_barrier([this](Function<void()> then) { membership_->when_map_is_stored(std::move(then)); });
  checked_.end_start();
}

/// A node without a cluster, and a removed one, has a cluster of one with a lease. The second check is for a leave
/// between the first check and the load.
std::shared_ptr<const node::PartitionTable> Node::Impl::placed_table() const {
  if (!standing_.may_own_partitions()) return nullptr;
  const SessionPtr session = current();
  if (!standing_.may_own_partitions()) return nullptr;
  return {session, &session->table()};
}

std::unique_ptr<Membership> Node::Impl::make_membership() {
  if (parts_.membership != nullptr) {
    protocol_floor_.emplace(*parts_.transport, *parts_.storage, strand_);
    if (!parts_.membership->origin().is_static) return nullptr;
    return node::make_static_member({id_, *parts_.membership, strand_, *parts_.transport, data_lanes_, options_.log},
                                    *parts_.storage, *protocol_floor_, options_.keep_protocol);
  }
  cluster::MemberOptions options =
      node::member_options(options_, id_, address_, *parts_.storage, *parts_.partitioner, past_);
  options.member_file = own_.open_member_file(options_, parts_);
  options.data_lanes = &data_lanes_;
  options.keeps_table = &inspection_.keeps_table;
  if (own_control_) {
    options.data_strand = &strand_;
    options.watched_loops = parts_.watched_loops;
    options.watched_loops.insert(options.watched_loops.begin(), parts_.scheduler);
    options.loop_delays = &metrics_.loop_delay;
  }
  return cluster::make_cluster_membership(std::move(options), control_,
                                          control_lane_.emplace(*parts_.transport, *parts_.scheduler, options_));
}

void Node::Impl::stop() {
  const base::HandlerScope scope;  // handlers are called below
  if (control_lane_) control_lane_->close();
  placement_.detach();
  own_placement_.close();
  parts_.storage->on_failure(nullptr);
  own_.stop();
  control_.close();
  strand_.close();
  parts_.transport->stop();
  membership_->stop();
  if (protocol_floor_) protocol_floor_->stop();
  broker_->stop();
  inspection_.queries.stop();
  for (const node::OperationPtr& operation : operations_.take_all(true)) {
    operation->fail(operation->given_up(Errc::stopped));
  }
  hot_keys_.stop();
  // Close the replicas here: this waits for running storage handlers, which may still call this node.
  for (const SessionPtr& session : {current(), joining_, former_, founding_}) {
    if (session) session->table().close_replicas();
  }
}

Node::Impl::SessionPtr Node::Impl::make_session(ClusterMapPtr map) {
  return std::make_shared<node::ClusterSession>(
      node::SessionParts{
          id_,
          *this,
          strand_,
          data_lanes_,
          *parts_.storage,
          drops_,
          *parts_.partitioner,
          *membership_,
          operations_,
          admission_,
          memory_,
          *request_memory_,
          metrics_,
          options_.log,
          view_,
          options_.index_prefixes,
          watch_budgets(),
          options_.max_value_bytes,
          &inspection_.large_values,
          base::write_record_budget(options_.write_record_bytes, options_.max_memory_bytes),
          inspection_.missed_time.get(),
          options_.read_at_backups,
          parts_.server.flat_collection_bytes != 0 ? parts_.server.flat_collection_bytes : kFlatCollectionBytes},
      std::move(map));
}

Node::Impl::SessionPtr Node::Impl::replace_session(SessionPtr next) {
  scrubber_.leave_table();
  memory_.set_when_full(next->map()->settings.when_full);
  inspection_.lease = std::chrono::milliseconds(next->map()->settings.lease_ms);
  return session_.exchange(std::move(next));
}

Node::Impl::SessionPtr Node::Impl::session_in(ClusterId cluster) const {
  if (SessionPtr session = current(); session->cluster() == cluster) return session;
  std::lock_guard lock(sessions_mutex_);
  for (const SessionPtr& session : {current(), joining_, former_}) {
    if (session && session->cluster() == cluster) return session;
  }
  return current();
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
  if (Status refusal = own_.check_scheme("the list of peers", peers)) return handler(std::move(refusal));
  if (node::is_wildcard(address_)) {
    return handler({Errc::invalid_argument,
                    fmt::format("this node listens on {}, which is no address that other nodes can connect to; nothing "
                                "was changed. Start the node with an address to advertise",
                                to_string(address_))});
  }
  membership_->join(std::move(*list), goal, std::move(handler));
}

void Node::Impl::leave_for_good(StatusHandler handler) {
  broker_->expect_stop(true);
  membership_->leave_for_good(std::move(handler));
}

void Node::Impl::step_aside(StatusHandler handler) {
  broker_->expect_stop(true);
  strand_.post([this] {
    view_.stops.of_this_node = true;
    current()->retained().expect_stop(true);
    if (founding_copy_) founding_copy_->hurry();
  });
  membership_->step_aside([this, handler = std::move(handler)](Status status) mutable {
    if (status && status.code != Errc::stopped) {
      broker_->expect_stop(false);
      strand_.post([this] {
        view_.stops.of_this_node = false;
        current()->retained().expect_stop(false);
      });
    }
    if (!status) standing_.on_end(End::stepped_aside);
    handler(std::move(status));
  });
}

void Node::Impl::recover(StatusHandler handler) {
  membership_->recover([this, handler = std::move(handler)](Status status) mutable {
    if (!status && has_left()) on_entered();
    handler(std::move(status));
  });
}

void Node::Impl::raise_protocol(StatusHandler handler) {
  // The later versions concern only the built-in leader.
  const std::uint16_t wanted = protocol_floor_ ? kTransactionsProtocol : kNewestProtocol;
  if (map()->least_protocol >= wanted) return handler({});
  membership_->raise_protocol([this, wanted, handler = std::move(handler)](Status status) mutable {
    if (!status && membership_->map()->least_protocol < wanted) {
      status = {std::make_error_code(std::errc::operation_not_supported),
                "the membership has reported a success, but has not raised the least_protocol of its map"};
    }
    handler(std::move(status));
  });
}

void Node::Impl::follow_protocol(const ClusterMap& map) {
  if (!protocol_floor_ || standing_.has_failed()) return;
  const bool falls = protocol_floor_->is_above(map) && this->map()->has_cross_partition_transactions();
  if (falls && options_.log) options_.log(LogLevel::error, cluster::describe_lowered_protocol(map));
  const std::string failure = protocol_floor_->follow(map);
  if (failure.empty()) return;
  standing_.on_end(End::failed);
  on_storage_failed(failure);
}

void Node::Impl::on_map(ClusterMapPtr map) {
  const SessionPtr session = current();
  if (map->is_or_was(session->cluster())) {
    if (map->leader != session->map()->leader) ++metrics_.leader_changes;
    if (map->revision > session->map()->revision) follow_protocol(*map);
    session->follower().adopt(map);
    const bool had_left = has_left();
    standing_.on_map(*map);
    if (had_left && !has_left()) inspection_.keeps_table = false;
    end_listening_if_due();
    announce_map();
  }
  wake_housekeeping();
}

void Node::Impl::on_leader_answer(Duration round_trip) {
  leader_heard_ = strand_.now();
  metrics_.peer_round_trip.add(round_trip);
  current()->copies().note_round_trip(round_trip);
  current()->count_missed_time(strand_.now());
}

void Node::Impl::on_hand_over(PartitionId partition, Epoch epoch) {
  const SessionPtr session = current();
  if (partition >= session->table().size()) return;
  const base::HandlerScope scope;
  session->table().step_primary(partition, [epoch](auto& primary, auto& effects) { primary.stop(epoch, effects); });
  placement_.wake();
}

NodeReport Node::Impl::report() const {
  NodeReport report = current()->report();
  scrubber_.add_to(report, current_table());
  if (const auto warning = cluster::warn_of_replacement(id_, parts_.storage->replacement(), strand_.wall_ms()))
    report.warnings.push_back(*warning);
  if (const std::uint64_t bytes = parts_.storage->disk_usage().value_or(DiskUsage{}).unreserved_bytes)
    report.warnings.push_back({.kind = Warning::Kind::no_disk_reserve, .node = id_, .missing_bytes = bytes});
  if (const auto warning = warn_of_intent(id_, current()->oldest_intent(), *map())) report.warnings.push_back(*warning);
  report.usage.weight = options_.weight;
  report.usage.release = DHT_RELEASE;
  report.usage.uptime_ms =
      static_cast<std::uint64_t>((parts_.scheduler->now() - started_) / std::chrono::milliseconds(1));
  return report;
}

void Node::Impl::on_lease() {
  placement_.wake();
  if (const SessionPtr session = current(); !session->table().is_paused()) session->resume();
}

void Node::Impl::on_storage_failed(const std::string& sentence) {
  inspection_.has_storage_failed = true;
  own_control_ ? control_.post([this] { membership_->fall_silent(); }) : membership_->fall_silent();
  if (options_.log) {
    options_.log(LogLevel::error, fmt::format("the storage has failed, and this node refuses all requests; other "
                                              "members take over the partitions that they have copies of. {}",
                                              sentence));
  }
  fail_all(sentence);
}

void Node::Impl::on_unusable(std::string sentence, bool may_start_again) {
  standing_.on_end(may_start_again ? End::may_start_again : End::failed);
  fail_all(sentence);
}

void Node::Impl::fail_all(std::string_view sentence) {
  placement_.wake();
  for (const node::OperationPtr& operation : operations_.take_all(false))
    operation->fail(operation->given_up(Errc::not_applied));
  broker_->stop();
  if (options_.on_failure) options_.on_failure(sentence);
}

// The transport.

void Node::Impl::on_request(const LinkInfo& from, Frame frame) {
  const base::HandlerScope scope;
  if (from.lane == Lane::control) {
    control_.post([this, from, type = frame.type, payload = std::string(frame.payload)]() mutable {
      membership_->on_request(from, type, std::move(payload));
    });
    return;
  }
  if (pubsub::ClusterBroker::takes(from.lane, frame)) return broker_->on_request(from, frame);
  if (node::MemberQueries::takes(from.lane, frame)) return inspection_.queries.on_request(from, frame);
  current()->on_request(from, frame);
}

void Node::Impl::on_reply(const Peer& peer, Lane lane, Frame frame) {
  const base::HandlerScope scope;
  if (lane == Lane::control) {
    control_.post([this, peer, type = frame.type, payload = std::string(frame.payload)]() mutable {
      membership_->on_reply(peer, type, std::move(payload));
    });
    return;
  }
  if (pubsub::ClusterBroker::takes(lane, frame)) return broker_->on_reply(peer, frame);
  if (node::MemberQueries::takes(lane, frame)) return inspection_.queries.on_reply(peer, frame);
  session_in(peer.cluster)->on_reply(peer, lane, frame);
}

void Node::Impl::on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) {
  const base::HandlerScope scope;
  if (lane == Lane::control) {
    control_.post([this, peer, connection, reason] { membership_->on_broken(peer, connection, reason); });
    return;
  }
  if (lane == pubsub::kPubSubLane) broker_->on_broken(peer, connection);
  inspection_.queries.on_broken(connection, reason);
  session_in(peer.cluster)->on_broken(peer, lane, connection, reason);
}

void Node::Impl::expect(ClusterId cluster, Lane lane, std::span<const Frame> frames) noexcept {
  if (lane != Lane::control) session_in(cluster)->table().expect_frames(frames);
}

}  // namespace dht
