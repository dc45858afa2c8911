#include "node/session/routing/forwarder.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/error.h>

#include "map/map_difference.h"
#include "map/node_roles.h"
#include "node/session/routing/request_operation.h"

namespace dht::node {
namespace {

/// Returns the time left until `deadline` in milliseconds: at least 1, at most an hour.
std::uint32_t milliseconds_left(Instant now, Instant deadline) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - now).count();
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 1, 3'600'000));
}

}  // namespace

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

std::optional<Forwarder::Destination> Forwarder::destination_of(NodeId primary, Instant now) const {
  if (is_barred(primary, &PeerRecord::is_out_of_reach)) return std::nullopt;
  return table_.read_map([&](const ClusterMap& map) -> std::optional<Destination> {
    const NodeRecord* const record = map.find(primary);
    if (record == nullptr) return std::nullopt;
    return Destination{{record->address, map.cluster, primary}, map.revision, now, map.least_protocol};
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

std::error_code Forwarder::send_under_lock(const Destination& way, Operation& operation) {
  if (is_barred(way.peer.node, &PeerRecord::is_cut_off)) return Errc::not_applied;
  if (operation.facts.protocol > way.least_protocol) {
    const std::uint16_t protocol = parts_.transport.protocol_of(way.peer, Lane::request);
    if (protocol != 0 || operation.has_probed) is_protocol_untold_ = protocol == 0;
    if (protocol < operation.facts.protocol) return Errc::incompatible;
  }
  if (operation.traits.type == wire::MessageType::group_poll && !may_send_group_poll(way, operation.has_probed))
    return Errc::incompatible;
  const wire::RequestHeader header{operation.id, milliseconds_left(way.now, operation.deadline), operation.partition,
                                   way.revision};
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
  if (error == Errc::incompatible && probe_or_fall_back(way, id)) return;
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

OperationPtr Forwarder::make_probe(Operation& waiting, std::uint16_t protocol) {
  if (waiting.has_probed) return nullptr;
  const auto make = [&](auto read) {
    const auto go_on = [&host = parts_.host, id = waiting.id](auto...) { host.route_in_current_session(id); };
    OperationPtr probe =
        make_operation(std::move(read), go_on, parts_.operations.next_id(), waiting.deadline, waiting.partition);
    probe->in_cluster = waiting.in_cluster;
    waiting.has_probed = true;
    return probe;
  };
  if (waiting.facts.protocol > kBaseProtocol) {
    if (is_protocol_untold_ || (protocol != 0 && protocol < waiting.facts.protocol)) return nullptr;
    const TransactionStep look{.key = waiting.facts.key};
    return make(request::Transact{{&look, 1}});
  }
  if (waiting.traits.type != wire::MessageType::group_poll || protocol == kWatchProtocol) return nullptr;
  return make(request::ListPartition{.page_bytes = 1, .page_entries = 1, .only_counts = true});
}

bool Forwarder::probe_or_fall_back(const Destination& way, OperationId id) {
  const std::uint16_t protocol = parts_.transport.protocol_of(way.peer, Lane::request);
  bool is_edit = false;
  OperationPtr probe;
  parts_.operations.visit(id, [&](Operation& waiting) {
    is_edit = waiting.facts.protocol > kBaseProtocol;
    probe = make_probe(waiting, protocol);
  });
  if (probe) {
    parts_.host.wake_housekeeping();
    return add_and_send(way, probe) || is_edit;
  }
  if (is_edit) parts_.host.run_edit_fallback(id);
  return is_edit;
}

bool Forwarder::may_send_group_poll(const Destination& way, bool has_probed) {
  if (way.least_protocol >= wire::kGroupPollProtocol) return true;
  const std::uint16_t protocol = parts_.transport.protocol_of(way.peer, Lane::request);
  if (protocol != 0 && !has_told_protocol_) has_told_protocol_ = true;
  return protocol >= wire::kGroupPollProtocol || (has_probed && !has_told_protocol_);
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

OperationId Forwarder::on_reply(const Peer& peer, Frame frame) {
  const auto warn = [&] {
    parts_.log(LogLevel::warning, fmt::format("dropped a malformed reply of {}. A program's own transport must deliver "
                                              "Frame::payload and Frame::rest unchanged",
                                              to_string(peer.address)));
  };
  const wire::MessageType type{frame.type};
  const auto header = wire::decode_reply_header(frame.payload);
  if (!header || !request::PeerKinds::has_reply(type)) {
    warn();
    return 0;
  }
  if (header->code == wire::ReplyHeader::Code::wrong_node) return on_wrong_node(*header);
  bool is_put_off = false;
  const OperationPtr ended = parts_.operations.take(header->request, [&](const Operation& operation) {
    // Ignore a reply of another kind: the operation has no handler for it.
    if (operation.state != Operation::State::sent || operation.traits.reply_type != type) return false;
    std::atomic<ConnectionId>& answering = answering_[operation.connection % answering_.size()];
    if (answering != operation.connection) answering = operation.connection;
    is_put_off = operation.is_tried_again_after(header->error_code());
    return !is_put_off;
  });
  if (is_put_off) retries_.add(header->request);
  if (!ended || ended->complete(frame.payload)) return 0;
  warn();
  ended->fail(ended->given_up(Errc::not_applied));
  return 0;
}

OperationId Forwarder::on_wrong_node(const wire::ReplyHeader& header) {
  const OperationId id = header.request;
  PartitionId partition = 0;
  Revision sent_by = 0;
  bool sent = false;
  parts_.operations.visit(id, [&](Operation& operation) {
    sent = operation.state == Operation::State::sent;
    if (!sent) return;
    operation.state = Operation::State::parked;
    partition = operation.partition;
    sent_by = operation.sent_by;
  });
  if (!sent) return 0;
  Revision known = 0;
  const bool waits_for_map = table_.with_slot(partition, [&](PartitionSlot& slot) {
    known = slot.revision;
    if (header.revision <= known || table_.is_retired() || table_.is_detached()) return false;
    table_.park(slot, id);
    return true;
  });
  if (!waits_for_map && known > sent_by) return id;  // this node got a newer map after it sent the operation
  waits_for_map ? parts_.membership.heard_of(table_.cluster(), header.revision) : retries_.add(id);
  return 0;
}

void Forwarder::on_broken(ConnectionId connection, std::error_code reason) {
  const bool delivered_nothing = was_never_established(reason);
  const auto may_be_resent = [&](const Operation& one) {
    return one.connection == connection && (delivered_nothing || one.is_repeatable());
  };
  const std::vector<OperationPtr> unknown = parts_.operations.take_if([&](const Operation& one) {
    return one.state == Operation::State::sent && one.connection == connection && !may_be_resent(one);
  });
  for (const OperationId id : parts_.operations.park_sent(may_be_resent))
    retries_.add(id);
  for (const OperationPtr& operation : unknown)
    operation->fail(Errc::outcome_unknown);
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

void Forwarder::release_reads(const ClusterMap& map) {
  const auto is_lost = [&](const Operation& waiting) {
    return waiting.is_repeatable() && waiting.traits.target != request::Traits::Target::node &&
           waiting.in_cluster == map.cluster && map.partitions[waiting.partition].primary != waiting.sent_to;
  };
  for (const OperationId id : parts_.operations.park_sent(is_lost))
    retries_.add(id);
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
      return write.is_sent_to(member.first) && !write.is_repeatable() && (member.second || has_answered);
    };
    for (const OperationPtr& write : parts_.operations.take_if(is_due))
      write->fail(Errc::outcome_unknown);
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
