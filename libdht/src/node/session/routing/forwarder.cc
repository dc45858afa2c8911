#include "node/session/routing/forwarder.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/error.h>

#include "map/map_difference.h"
#include "map/node_roles.h"
#include "node/session/routing/request_operation.h"

namespace dht::node {
namespace {

/// The number of a request has the operation's id, and its round in the highest byte.
constexpr unsigned kRoundShift = 56;

std::uint64_t number_of(const Operation& operation) {
  return operation.id | std::uint64_t{operation.round} << kRoundShift;
}

OperationId id_in(const wire::ReplyHeader& header) { return header.request & ((std::uint64_t{1} << kRoundShift) - 1); }

bool is_answered_by(const Operation& operation, const wire::ReplyHeader& header) {
  return operation.state == Operation::State::sent && number_of(operation) == header.request;
}

/// Returns the time left until `deadline` in milliseconds: at least 1, at most an hour.
std::uint32_t milliseconds_left(Instant now, Instant deadline) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - now).count();
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 1, 3'600'000));
}

}  // namespace

using request::Inquiry;

void OutcomeResolver::resolve(Reply reply, const OperationTable::Filter& is_in_doubt) {
  const auto is_wanted = [&](const Operation& one) { return one.is_forwarded_write() && is_in_doubt(one); };
  for (const OperationId id : parts_.operations.ids_of(is_wanted))
    resolve(reply, is_in_doubt, id);
}

void OutcomeResolver::resolve(Reply reply, const OperationTable::Filter& is_in_doubt, OperationId id) {
  OperationPtr question;
  Admission::Ticket unused;  // operations for other partitions need its place
  const OperationPtr ended = parts_.operations.take(id, [&](Operation& write) {
    if (!write.is_forwarded_write() || !is_in_doubt(write)) return false;
    if (reply == Reply::is_lost) write.sent_to = {};
    if (write.inquiry == Inquiry::none && write.attempt.id != 0 && !write.is_relayed && write.round < UINT8_MAX) {
      write.inquiry = Inquiry::open;
      unused = std::move(write.ticket);
      question = make_question(write);
    }
    return !write.sent_to && write.inquiry != Inquiry::open;
  });
  if (ended && ended->counts_as_doubt()) ++parts_.endings.unknown;
  if (ended) return ended->fail(Errc::outcome_unknown);
  if (!question) return;
  const OperationId asked = question->id;
  if (parts_.operations.add(question)) retries_.add(asked);
}

OperationPtr OutcomeResolver::make_question(const Operation& write) const {
  const auto on_answer = [parts = parts_, id = write.id, attempt = write.attempt.id](std::error_code error,
                                                                                     const request::Outcome& outcome) {
    take_answer(parts, id, attempt, error ? request::Outcome{} : outcome);
  };
  OperationPtr question = make_operation(request::FindOutcome{write.facts.key, write.attempt}, on_answer,
                                         parts_.operations.next_id(), write.deadline, write.partition);
  question->in_cluster = write.in_cluster;
  return question;
}

void OutcomeResolver::take_answer(const Parts& parts, OperationId id, std::uint64_t attempt,
                                  const request::Outcome& outcome) {
  const Instant now = parts.clock.now();
  const bool is_applied = outcome.state == request::Outcome::State::applied;
  std::optional<ClusterId> absent_in;
  const OperationPtr ended = parts.operations.take(id, [&](Operation& write) {
    if (!write.is_forwarded_write() || write.attempt.id != attempt) return false;
    write.inquiry = Inquiry::closed;
    if (!outcome.proves_absence(now - write.sent_at)) return is_applied || !write.sent_to;
    write.state = Operation::State::parked;
    absent_in = write.in_cluster;
    return write.has_hung_up();
  });
  if (absent_in) {
    ++parts.endings.not_applied;
    return ended ? ended->fail(Errc::not_applied) : parts.host.route_in(*absent_in, id);
  }
  if (!ended) return;
  if (ended->counts_as_doubt()) ++(is_applied ? parts.endings.applied : parts.endings.unknown);
  if (!is_applied || !ended->complete(outcome.reply())) ended->fail(Errc::outcome_unknown);
}

bool Forwarder::is_barred(NodeId node, bool PeerRecord::*mark) const {
  if (!has_barred_peers_) return false;
  const base::Lock lock(mutex_);
  const auto found = peers_.find(node);
  return found != peers_.end() && found->second.*mark;
}

void Forwarder::update_peers(auto change) {
  const base::Lock lock(mutex_);
  bool has_barred = false;
  for (auto& [node, record] : peers_) {
    change(node, record);
    has_barred |= record.is_out_of_reach || record.is_cut_off;
  }
  has_barred_peers_ = has_barred;
  std::erase_if(peers_, [](const auto& item) { return item.second == PeerRecord{}; });
}

std::optional<Forwarder::Destination> Forwarder::destination_of(NodeId primary, PartitionId partition,
                                                                Instant now) const {
  if (is_barred(primary, &PeerRecord::is_out_of_reach)) return std::nullopt;
  return table_.read_map([&](const ClusterMap& map) -> std::optional<Destination> {
    const NodeRecord* const record = map.find(primary);
    if (record == nullptr) return std::nullopt;
    const PartitionRecord& holders = map.partitions[partition];
    return Destination{
        {record->address, map.cluster, primary}, map.revision, now, holders.primary_term, !holders.backups.empty()};
  });
}

wire::WriteAttempt Forwarder::new_attempt(PartitionId partition) const {
  return table_.read_map([&](const ClusterMap& map) -> wire::WriteAttempt {
    const PartitionRecord& holders = map.partitions[partition];
    if (!has_terms_ || holders.backups.empty() || map.least_protocol < kSharedKeysProtocol) return {};
    return {.id = first_attempt_id_ + parts_.operations.next_id(), .term = holders.primary_term};
  });
}

void Forwarder::send(const Destination& way, OperationId id) {
  std::error_code error;
  parts_.operations.visit(id, [&](Operation& operation) { error = send_under_lock(way, operation); });
  if (error) end_unsent(way, id, error);
}

bool Forwarder::add_and_send(const Destination& way, OperationPtr& operation) {
  const OperationId id = operation->id;
  std::error_code error;
  const bool is_added =
      parts_.operations.add(operation, [&](Operation& added) { error = send_under_lock(way, added); });
  if (error) end_unsent(way, id, error);
  return is_added;
}

std::error_code Forwarder::begin_attempt(const Destination& way, Operation& write) const {
  if (write.is_relayed) return write.attempt.term < way.term ? wire::kWrongTerm : std::error_code();
  if (std::exchange(write.inquiry, request::Inquiry::none) != request::Inquiry::none) ++write.round;
  write.attempt = {};
  // Without a backup nobody could tell the outcome after a crash, and the caller would wait in vain.
  if (has_terms_) write.attempt = {.id = way.has_backups ? first_attempt_id_ + number_of(write) : 0, .term = way.term};
  return {};
}

std::error_code Forwarder::send_under_lock(const Destination& way, Operation& operation) {
  if (is_barred(way.peer.node, &PeerRecord::is_cut_off)) return Errc::not_applied;
  const bool writes = !operation.is_repeatable();
  if (writes) {
    if (const std::error_code error = begin_attempt(way, operation)) return error;
  }
  const wire::RequestHeader header{number_of(operation), milliseconds_left(way.now, operation.deadline),
                                   operation.partition, writes ? std::max(way.revision, down_in_.load()) : way.revision,
                                   operation.attempt};
  const SendResult sent = operation.send(parts_.transport, way.peer, header);
  if (sent.error) return sent.error;
  parts_.metrics.forwarded.fetch_add(1, std::memory_order_relaxed);
  operation.state = Operation::State::sent;
  operation.sent_to = way.peer.node;
  operation.sent_at = way.now;
  operation.sent_by = way.revision;
  operation.connection = sent.connection;
  return {};
}

void Forwarder::set_cut_off_peers(const std::set<NodeId>& peers) {
  update_peers([&peers](NodeId node, PeerRecord& record) { record.is_cut_off = peers.contains(node); });
  const base::Lock lock(mutex_);
  for (const NodeId node : peers)
    has_barred_peers_ = peers_[node].is_cut_off = true;
}

void Forwarder::end_unsent(const Destination& way, OperationId id, std::error_code error) {
  if (error == Errc::overloaded) {
    bool is_question = false;
    parts_.operations.visit(id,
                            [&](const Operation& one) { is_question = one.traits.type == wire::MessageType::outcome; });
    if (is_question) return retries_.add(id);
  }
  if (error != Errc::unreachable) {
    if (auto operation = parts_.operations.take(id)) operation->fail(error);
    return;
  }
  note_failed_connection(way.peer.node);
  {
    const base::Lock lock(mutex_);
    has_barred_peers_ = peers_[way.peer.node].is_out_of_reach = true;
  }
  retries_.add(id);
}

void Forwarder::note_failed_connection(NodeId node) {
  const Instant now = table_.now();
  const base::Lock lock(mutex_);
  peers_[node].failed_at = now;
}

void Forwarder::forget_failed_sends() {
  update_peers([](NodeId, PeerRecord& record) { record.is_out_of_reach = false; });
}

void Forwarder::add_unresponsive_peers(Instant now, std::set<NodeId>& peers) {
  const Duration lease = table_.lease();
  parts_.operations.add_nodes_awaited_since(now - lease / 4, peers);
  update_peers([&](NodeId node, PeerRecord& record) {
    if (record.failed_at && now - *record.failed_at > lease) record.failed_at.reset();
    if (record.failed_at) peers.insert(node);
  });
}

std::vector<OperationId> Forwarder::on_reply(const Peer& peer, Frame frame) {
  const auto warn = [&] {
    parts_.log(LogLevel::warning, fmt::format("dropped a malformed reply of {}. A program's own transport must deliver "
                                              "Frame::payload and Frame::rest unchanged",
                                              to_string(peer.address)));
  };
  const wire::MessageType type{frame.type};
  const auto header = wire::decode_reply_header(frame.payload);
  if (!header || !request::PeerKinds::has_reply(type)) {
    warn();
    return {};
  }
  const OperationId id = id_in(*header);
  if (header->code >= wire::ReplyHeader::Code::wrong_node)
    return on_refusal(*header) ? std::vector{id} : std::vector<OperationId>{};
  if (header->error == static_cast<std::uint8_t>(Errc::outcome_unknown)) {
    outcomes_.resolve(
        OutcomeResolver::Reply::is_lost, [&](const Operation& one) { return is_answered_by(one, *header); }, id);
    return {};
  }
  bool is_put_off = false;
  const OperationPtr ended = parts_.operations.take(id, [&](const Operation& operation) {
    // Ignore a reply of another kind: the operation has no handler for it.
    if (!is_answered_by(operation, *header) || operation.traits.reply_type != type) return false;
    std::atomic<ConnectionId>& answering = answering_[operation.connection % answering_.size()];
    if (answering != operation.connection) answering = operation.connection;
    is_put_off = operation.is_tried_again_after(header->error_code());
    return !is_put_off;
  });
  if (is_put_off) retries_.add(id);
  if (!ended || ended->complete(frame.payload)) return {};
  warn();
  ended->fail(ended->given_up(Errc::not_applied));
  return {};
}

bool Forwarder::on_refusal(const wire::ReplyHeader& header) {
  const OperationId id = id_in(header);
  PartitionId partition = 0;
  Revision sent_by = 0;
  bool sent = false;
  parts_.operations.visit(id, [&](Operation& operation) {
    sent = is_answered_by(operation, header);
    if (!sent) return;
    operation.state = Operation::State::parked;
    partition = operation.partition;
    sent_by = operation.sent_by;
  });
  if (!sent) return false;
  if (header.code == wire::ReplyHeader::Code::sender_down) {
    down_in_ = header.revision;
    retries_.add(id);  // not at once: the server must first see which clients have gone
    return false;
  }
  Revision known = 0;
  const bool waits_for_map = table_.with_slot(partition, [&](PartitionSlot& slot) {
    known = slot.revision;
    if (header.revision <= known || table_.is_retired() || table_.is_detached()) return false;
    table_.park(slot, id);
    return true;
  });
  if (!waits_for_map && known > sent_by) return true;  // this node got a newer map after it sent the operation
  waits_for_map ? parts_.membership.heard_of(table_.cluster(), header.revision) : retries_.add(id);
  return false;
}

void Forwarder::on_broken(ConnectionId connection, std::error_code reason) {
  const bool delivered_nothing = was_never_established(reason);
  const auto may_be_resent = [&](const Operation& one) {
    return one.connection == connection && (delivered_nothing || one.is_repeatable());
  };
  for (const OperationId id : parts_.operations.park_sent(may_be_resent))
    retries_.add(id);
  outcomes_.resolve(OutcomeResolver::Reply::is_lost,
                    [&](const Operation& one) { return one.connection == connection; });
}

void Forwarder::note_changed_members(const ClusterMap& before, const ClusterMap& after) {
  const Instant now = table_.now();
  const base::Lock lock(mutex_);
  for (const cluster::ChangedNode& node : cluster::changed_nodes(before, after)) {
    const bool goes_down =
        node.after != nullptr && node.after->state == NodeState::down && cluster::is_member(node.before);
    if (goes_down) peers_[node.after->id].down_since = now;
    if (node.after == nullptr && node.before->id != table_.self())
      peers_[node.before->id].former = Peer{node.before->address, before.cluster, node.before->id};
    if (node.before == nullptr) peers_[node.after->id].former.reset();  // it may be a member again
  }
}

void Forwarder::follow_primaries(const ClusterMap& map) {
  const auto is_lost = [&](const Operation& waiting) {
    return waiting.is_repeatable() && waiting.traits.target != request::Traits::Target::node &&
           waiting.in_cluster == map.cluster && map.partitions[waiting.partition].primary != waiting.sent_to;
  };
  for (const OperationId id : parts_.operations.park_sent(is_lost))
    retries_.add(id);
  outcomes_.resolve(OutcomeResolver::Reply::may_come, [&map](const Operation& write) {
    return write.in_cluster == map.cluster && write.attempt.term < map.partitions[write.partition].primary_term;
  });
}

void Forwarder::end_writes_to_down_members(Instant now, const std::set<NodeId>& excluded) {
  const ClusterMapPtr map = table_.map();
  const Duration lease = table_.lease();
  std::map<NodeId, bool> due;  // true: all writes end
  update_peers([&](NodeId node, PeerRecord& record) {
    if (cluster::is_member(map->find(node))) record.down_since.reset();
    if (!record.down_since || now - *record.down_since < lease / 4) return;
    due[node] = now - *record.down_since >= lease * 5 / 4 || excluded.contains(node);
    if (due[node]) record.down_since.reset();
  });
  for (const auto& member : due) {
    const auto is_due = [&](const Operation& write) {
      const bool has_answered = answering_[write.connection % answering_.size()] == write.connection;
      return write.is_sent_to(member.first) && (member.second || has_answered);
    };
    outcomes_.resolve(OutcomeResolver::Reply::is_lost, is_due);
  }
}

void Forwarder::disconnect_former_members() {
  std::set<Peer> former;
  update_peers([&former](NodeId, const PeerRecord& record) {
    if (record.former) former.insert(*record.former);
  });
  for (const Peer& peer : former) {
    if (parts_.operations.has([&peer](const Operation& one) { return one.is_sent_to(peer.node); })) continue;
    parts_.transport.disconnect(peer);
    const base::Lock lock(mutex_);
    peers_[peer.node].former.reset();
  }
}

bool Forwarder::has_former_members() const {
  const base::Lock lock(mutex_);
  return std::ranges::any_of(peers_, [](const auto& item) { return item.second.former.has_value(); });
}

}  // namespace dht::node
