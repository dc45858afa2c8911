#include "pubsub/cluster_broker.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "map/node_roles.h"
#include "table/time_budget.h"
#include "wire/message_type.h"

namespace dht::pubsub {
namespace {

using wire::MessageType;

/// Longer than the election of a leader, during which no member has a lease.
constexpr int kLeasesUntilIsolated = 5;
/// A leader may fail before it has told a member of its exclusion. If a later lease still comes with the exclusion, the
/// member has been told, or is marked down.
constexpr int kLeasesUntilExclusionIsKnown = 2;
/// The last messages of a member may arrive after its removal, so its position is kept for a while.
constexpr std::size_t kMostFormerMembers = 64;
/// For one question or answer, because replication shares the connection.
constexpr std::size_t kMostCensusBytes = std::size_t{8} << 20U;
constexpr std::size_t kMostCensuses = 1024;

}  // namespace

void Census::ask(std::span<const Peer> members, Transport& transport) {
  for (const Peer& member : members) {
    if (asked_.contains(member.node)) continue;
    const SendResult sent =
        transport.send(member, kPubSubLane, {static_cast<std::uint16_t>(wire::MessageType::census), request_});
    if (!sent.error) asked_[member.node] = {sent.connection};
  }
}

bool Census::on_reply(NodeId member, const CensusReplyFrame& reply) {
  const auto asked = asked_.find(member);
  if (asked == asked_.end() || asked->second.has_answered) return false;
  if (reply.status != CensusReplyFrame::Status::complete) {
    asked_.erase(asked);
    return false;
  }
  asked->second.has_answered = true;
  for (const auto& [name, count] : reply.counts)
    counts_[name] += count;
  return true;
}

void Census::on_broken(ConnectionId connection) {
  std::erase_if(asked_, [connection](const auto& item) {
    return !item.second.has_answered && item.second.connection == connection;
  });
}

bool Census::is_complete(std::span<const Peer> members) const {
  return std::ranges::all_of(members, [this](const Peer& member) { return has_answered(member.node); });
}

void Census::add_members_silent_since(Instant time, std::span<const Peer> members, std::set<NodeId>& silent) const {
  if (began_at_ > time) return;
  for (const Peer& member : members) {
    if (!has_answered(member.node)) silent.insert(member.node);
  }
}

bool Census::has_answered(NodeId member) const {
  const auto asked = asked_.find(member);
  return asked != asked_.end() && asked->second.has_answered;
}

// Clients.

void ClusterBroker::publish(Message message, std::chrono::milliseconds deadline, PublishHandler handler) {
  auto shared = std::make_shared<const Message>(std::move(message));
  Effects effects;
  const std::lock_guard lock(mutex_);
  std::error_code error = is_starting() ? std::error_code() : begin_use(effects);
  if (!error && is_too_large(*shared, parts_.max_payload_bytes)) error = Errc::too_large;
  RequestMemory::Reservation memory = error ? RequestMemory::Reservation() : parts_.memory.take(shared->memory_bytes());
  if (!memory) return effects.call(std::move(handler), error ? error : Errc::overloaded, std::uint64_t{0});
  ++parts_.metrics.published_messages;
  Outbox::Publication publication{std::move(shared), deadline_after(deadline), std::move(handler), std::move(memory)};
  is_used_ ? outbox_.add(std::move(publication), effects) : deferred_.push_back(std::move(publication));
  if (!members_.empty() || !is_used_ || outbox_.needs_run()) parts_.wake();
}

void ClusterBroker::subscribe(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics,
                              std::chrono::milliseconds deadline, ConfirmHandler handler) {
  Effects effects;
  const std::lock_guard lock(mutex_);
  std::error_code error = is_starting() ? std::error_code() : begin_use(effects);
  if (!error) error = subscribers_.add(inbox, topics);
  if (error || knows_positions_) return effects.call(std::move(handler), error);
  unconfirmed_.push_back({deadline_after(deadline), std::move(handler)});
  if (has_departed_) return end_subscriptions_if_departed(effects);
  if (!position_census_)
    position_census_.emplace(CensusFrame{position_census_id_ = ++last_census_id_}, SubscriberCounts(),
                             parts_.scheduler.now());
  position_census_->ask(members_, parts_.transport);
  if (is_used_) end_censuses(effects);
  parts_.wake();
}

void ClusterBroker::unsubscribe(const Inbox& inbox, std::span<const Topic> topics) {
  const std::lock_guard lock(mutex_);
  subscribers_.remove(inbox, topics);
}

void ClusterBroker::count(TopicQuery query, std::chrono::milliseconds deadline, CountHandler handler) {
  Effects effects;
  const std::lock_guard lock(mutex_);
  if (query.only_own) return effects.call(std::move(handler), std::error_code(), subscribers_.count(query));
  std::error_code error = is_starting() ? std::error_code() : begin_use(effects);
  if (!error && censuses_.size() == kMostCensuses) error = Errc::overloaded;
  if (error) return effects.call(std::move(handler), error, SubscriberCounts());
  SubscriberCounts own = subscribers_.count(query);
  Census census({++last_census_id_, std::move(query)}, std::move(own), parts_.scheduler.now());
  if (census.request_bytes() > kMostCensusBytes)
    return effects.call(std::move(handler), make_error_code(Errc::too_large), SubscriberCounts());
  census.ask(members_, parts_.transport);
  censuses_.emplace(last_census_id_, OpenCensus{std::move(census), deadline_after(deadline), std::move(handler)});
  if (is_used_) end_censuses(effects);
  parts_.wake();
}

/// The other members do not wait for a node that is down or excluded, and send it nothing.
std::error_code ClusterBroker::refusal() const {
  if (is_stopped_) return Errc::stopped;
  if (!map_) return Errc::no_cluster;
  if (is_listening_) return Errc::not_applied;
  const bool is_heard = has_departed_ || cluster::is_member(map_->find(parts_.self));
  return is_heard && !excluded_.contains(parts_.self) && !is_isolated_ ? std::error_code() : Errc::not_applied;
}

bool ClusterBroker::is_starting() const {
  return (!has_started_ || is_listening_) && refusal() == Errc::not_applied && !excluded_.contains(parts_.self) &&
         !is_isolated_;
}

void ClusterBroker::end_start(Effects& effects) {
  has_started_ = true;
  if (deferred_.empty() && unconfirmed_.empty() && censuses_.empty()) return;
  static_cast<void>(begin_use(effects));
  for (Outbox::Publication& publication : std::exchange(deferred_, {}))
    outbox_.add(std::move(publication), effects);
}

/// If one call has waited in vain, this is no quick restart, and all calls are refused.
void ClusterBroker::end_start_if_overdue(Instant now, Effects& effects) {
  const auto is_overdue = [now](const auto& call) { return call.deadline <= now; };
  if (std::ranges::none_of(deferred_, is_overdue) && std::ranges::none_of(unconfirmed_, is_overdue) &&
      std::ranges::none_of(censuses_, is_overdue, &decltype(censuses_)::value_type::second))
    return;
  has_started_ = true;
  end_all(Errc::not_applied, "this node is marked down", effects);
}

/// A new subscription is confirmed and ended, because clients renew an ended one, but not one that was refused.
void ClusterBroker::end_subscriptions_if_departed(Effects& effects) {
  if (!has_departed_) return;
  position_census_.reset();
  knows_positions_ = false;
  subscribers_.close_all(Errc::stopped, effects);
  for (Unconfirmed& waiting : std::exchange(unconfirmed_, {}))
    effects.call(std::move(waiting.handler), std::error_code());
}

std::error_code ClusterBroker::begin_use(Effects& effects) {
  const std::error_code error = refusal();
  if (error || std::exchange(is_used_, true)) return error;
  outbox_.begin_stream(parts_.scheduler.random());
  update_members(effects);
  return {};
}

Instant ClusterBroker::deadline_after(std::chrono::milliseconds time) const {
  return parts_.scheduler.now() + std::min(time, base::kLongestTime);
}

// The node.

void ClusterBroker::set_view(ClusterMapPtr map, const std::set<NodeId>& excluded, bool is_listening) {
  Effects effects;
  const std::lock_guard lock(mutex_);
  const bool is_same = map == map_ && is_listening == is_listening_ &&
                       std::ranges::equal(excluded, excluded_, {}, {}, &Exclusions::value_type::first);
  if (is_stopped_ || is_same) return;
  const bool was_listening = std::exchange(is_listening_, is_listening);
  if (map_ && (!map || map->cluster != map_->cluster)) {
    end_all(Errc::not_applied, "this node has joined or left a cluster", effects);
    received_.clear();
    is_isolated_ = false;
    lease_lost_at_.reset();
  }
  map_ = std::move(map);
  std::erase_if(excluded_, [&](const auto& item) { return !excluded.contains(item.first); });
  for (const NodeId node : excluded)
    excluded_.try_emplace(node, parts_.scheduler.now());
  has_departed_ = expects_stop_ && map_ && !cluster::is_member(map_->find(parts_.self));
  end_subscriptions_if_departed(effects);
  if (refusal() && !is_starting()) end_all(Errc::not_applied, "this node is marked down, excluded or removed", effects);
  if (!refusal() && (!has_started_ || was_listening)) end_start(effects);
  if (is_used_) update_members(effects);
  if (map_ && received_.size() > map_->nodes.size() + kMostFormerMembers)
    std::erase_if(received_, [this](const auto& item) { return map_->find(item.first) == nullptr; });
}

void ClusterBroker::run() {
  Effects effects;
  const std::lock_guard lock(mutex_);
  if (is_stopped_ || !map_) return;
  const Instant now = parts_.scheduler.now();
  const bool holds_lease = parts_.holds_lease();
  if (holds_lease) lease_held_at_ = now;
  lease_lost_at_ = holds_lease ? std::nullopt : std::optional(lease_lost_at_.value_or(now));
  is_isolated_ = !has_departed_ && now - lease_lost_at_.value_or(now) >
                                       kLeasesUntilIsolated * std::chrono::milliseconds(map_->settings.lease_ms);
  if (is_isolated_) end_all(Errc::not_applied, "this node has no contact with a majority of the voters", effects);
  if (!is_used_) return end_start_if_overdue(now, effects);
  outbox_.run(now, effects);
  for (Unconfirmed& waiting : unconfirmed_) {
    if (waiting.deadline <= now) effects.call(std::move(waiting.handler), make_error_code(Errc::not_applied));
  }
  std::erase_if(unconfirmed_, [](const Unconfirmed& waiting) { return !waiting.handler; });
  if (unconfirmed_.empty()) position_census_.reset();
  update_members(effects);
  if (position_census_) position_census_->ask(members_, parts_.transport);
  for (auto& [id, open] : censuses_)
    open.census.ask(members_, parts_.transport);
}

bool ClusterBroker::needs_run() const {
  const std::lock_guard lock(mutex_);
  return !deferred_.empty() || !unconfirmed_.empty() || !censuses_.empty() || outbox_.needs_run();
}

void ClusterBroker::add_unresponsive_peers(Instant now, std::set<NodeId>& peers) const {
  const std::lock_guard lock(mutex_);
  if (is_stopped_ || !is_used_) return;
  const Instant since = now - Duration(std::chrono::milliseconds(map_->settings.lease_ms)) / 4;
  outbox_.add_members_silent_since(since, peers);
  if (position_census_) position_census_->add_members_silent_since(since, members_, peers);
  for (const auto& [id, open] : censuses_)
    open.census.add_members_silent_since(since, members_, peers);
}

void ClusterBroker::expect_stop(bool is_expected) {
  const std::lock_guard lock(mutex_);
  expects_stop_ = is_expected;
}

bool ClusterBroker::has_departed() const {
  const std::lock_guard lock(mutex_);
  return has_departed_;
}

void ClusterBroker::stop() {
  Effects effects;
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  end_all(Errc::stopped, {}, effects);
}

bool ClusterBroker::knows_its_exclusion(NodeId member) const {
  const auto found = excluded_.find(member);
  const std::chrono::milliseconds lease(map_->settings.lease_ms);
  return found != excluded_.end() && lease_held_at_ - found->second >= kLeasesUntilExclusionIsKnown * lease;
}

void ClusterBroker::update_members(Effects& effects) {
  members_.clear();
  for (const NodeRecord& node : map_->nodes) {
    if (node.id == parts_.self || !cluster::is_member(&node) || knows_its_exclusion(node.id)) continue;
    members_.push_back({node.address, map_->cluster, node.id});
  }
  outbox_.set_members(members_, map_->revision, effects);
  end_censuses(effects);
}

void ClusterBroker::end_censuses(Effects& effects) {
  if (position_census_ && position_census_->is_complete(members_)) {
    position_census_.reset();
    knows_positions_ = true;
    for (Unconfirmed& waiting : std::exchange(unconfirmed_, {}))
      effects.call(std::move(waiting.handler), std::error_code());
  }
  for (auto& [id, open] : censuses_) {
    if (open.census.is_complete(members_)) {
      effects.call(std::move(open.handler), std::error_code(), std::move(open.census.counts()));
    } else if (open.deadline <= parts_.scheduler.now()) {
      effects.call(std::move(open.handler), make_error_code(Errc::not_applied), std::move(open.census.counts()));
    }
  }
  std::erase_if(censuses_, [](const auto& item) { return !item.second.handler; });
}

/// The next use begins a new stream, as after a crash. The former one would show a gap to members that have joined
/// meanwhile.
void ClusterBroker::end_all(std::error_code error, std::string_view cause, Effects& effects) {
  is_used_ = false;
  members_.clear();
  outbox_.fail_all(error, effects);
  for (Outbox::Publication& publication : std::exchange(deferred_, {}))
    effects.call(std::move(publication.handler), error, std::uint64_t{0});
  for (Unconfirmed& waiting : std::exchange(unconfirmed_, {}))
    effects.call(std::move(waiting.handler), error);
  for (auto& [id, open] : std::exchange(censuses_, {}))
    effects.call(std::move(open.handler), error, SubscriberCounts());
  position_census_.reset();
  knows_positions_ = false;
  close_subscribers(is_stopped_ ? Errc::stopped : Errc::message_gap, cause, effects);
}

void ClusterBroker::close_subscribers(std::error_code reason, std::string_view cause, Effects& effects) {
  const bool is_gap = !subscribers_.empty() && !is_stopped_;
  if (is_gap) ++parts_.metrics.message_gaps;
  if (is_gap && parts_.log) {
    effects.call(parts_.log, LogLevel::warning,
                 fmt::format("ended the subscriptions on this node, which may miss messages, because {}. Their "
                             "clients must subscribe again",
                             cause));
  }
  subscribers_.close_all(reason, effects);
}

// Other members.

bool ClusterBroker::takes(Lane lane, Frame frame) noexcept {
  const MessageType type{frame.type};
  return lane == kPubSubLane && type >= MessageType::publication && type <= MessageType::census_reply;
}

void ClusterBroker::on_request(const LinkInfo& from, Frame frame) {
  Effects effects;
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return;
  const MessageType type{frame.type};
  const bool is_sound = type == MessageType::publication
                            ? receive(from, frame.payload, effects)
                            : type == MessageType::census && answer_census(from, frame.payload, effects);
  if (!is_sound) parts_.transport.close_link(from.link);
}

bool ClusterBroker::receive(const LinkInfo& from, std::string_view payload, Effects& effects) {
  std::optional<PublicationFrame> frame = decode_publication(payload);
  if (!frame) return false;
  AckFrame ack{frame->position};
  if (map_ && from.cluster == map_->cluster) {
    ack.map_revision = map_->revision;
    StreamPosition& last = received_[from.node];
    if (last.stream != frame->position.stream) {
      // The first census does not ask a node that has departed. What it has settled without this node is older.
      const bool is_unasked = last.stream == 0 && !cluster::is_member(map_->find(from.node));
      last = {frame->position.stream, is_unasked ? frame->settled : 0};
    }
    const std::uint64_t number = frame->position.number;
    if (knows_positions_ && frame->settled > last.number) {
      const NodeRecord* const sender = map_->find(from.node);
      close_subscribers(
          Errc::message_gap,
          "messages of " + (sender != nullptr ? sender->name : to_string(from.node)) + " have not arrived", effects);
    }
    last.number = std::max(last.number, frame->settled);
    // After a new connection the sender begins again with the messages before this one.
    if (knows_positions_ && number > last.number + 1) return true;
    if (frame->message && number > last.number && !subscribers_.empty())
      ack.receivers = subscribers_.deliver(std::make_shared<const Message>(*std::move(frame->message)), effects);
    last.number = std::max(last.number, number);
  }
  static_cast<void>(
      parts_.transport.reply(from.link, {static_cast<std::uint16_t>(MessageType::publication_ack), encode(ack)}));
  return true;
}

bool ClusterBroker::answer_census(const LinkInfo& from, std::string_view payload, Effects& effects) {
  const std::optional<CensusFrame> census = decode_census(payload);
  if (!census) return false;
  CensusReplyFrame reply{census->id};
  const auto is_asker = [&from](const Peer& member) {
    return member.node == from.node && member.cluster == from.cluster;
  };
  // Only a question without topics is about the position, which holds only for an asker that gets the later messages.
  const bool is_count = census->query.wants_all || !census->query.names.empty();
  if (!begin_use(effects) && ((is_count && from.cluster == map_->cluster) || std::ranges::any_of(members_, is_asker)))
    reply = {census->id, CensusReplyFrame::Status::complete, outbox_.position(), subscribers_.count(census->query)};
  std::string bytes = encode(reply);
  if (bytes.size() > kMostCensusBytes) bytes = encode(CensusReplyFrame{reply.id, CensusReplyFrame::Status::too_large});
  if (!parts_.transport.has_room_for_reply(from.link, bytes.size())) bytes = encode(CensusReplyFrame{reply.id});
  static_cast<void>(parts_.transport.reply(from.link, {static_cast<std::uint16_t>(MessageType::census_reply), bytes}));
  return true;
}

void ClusterBroker::on_reply(const Peer& peer, Frame frame) {
  Effects effects;
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return;
  if (MessageType{frame.type} == MessageType::publication_ack) {
    if (const auto ack = decode_ack(frame.payload)) outbox_.on_ack(peer.node, *ack, effects);
  } else if (const auto reply = decode_census_reply(frame.payload)) {
    take_census_reply(peer.node, *reply, effects);
  }
}

void ClusterBroker::take_census_reply(NodeId member, const CensusReplyFrame& reply, Effects& effects) {
  if (const auto open = censuses_.find(reply.id); open != censuses_.end()) {
    open->second.census.on_reply(member, reply);
    if (reply.status == CensusReplyFrame::Status::too_large)
      effects.call(std::move(censuses_.extract(open).mapped().handler), make_error_code(Errc::too_large),
                   SubscriberCounts());
  }
  if (position_census_ && reply.id == position_census_id_ && position_census_->on_reply(member, reply)) {
    StreamPosition& last = received_[member];
    if (last.stream != reply.position.stream || last.number < reply.position.number) last = reply.position;
  }
  end_censuses(effects);
}

void ClusterBroker::on_broken(const Peer& peer, ConnectionId connection) {
  Effects effects;
  const std::lock_guard lock(mutex_);
  if (is_stopped_ || !is_used_) return;
  outbox_.on_broken(peer.node, connection);
  if (position_census_) position_census_->on_broken(connection);
  for (auto& [id, open] : censuses_)
    open.census.on_broken(connection);
}

}  // namespace dht::pubsub
