#include "node/session/forwarder.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "map/map_difference.h"
#include "map/node_roles.h"
#include "wire/message_type.h"

namespace dht::node {
namespace {

/// Returns the time left until `deadline` in milliseconds: at least 1, at most an hour.
std::uint32_t milliseconds_left(Instant now, Instant deadline) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - now).count();
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 1, 3'600'000));
}

/// Some kinds of operations get the same reply as another kind.
Operation::Kind kind_of_reply(Operation::Kind kind) {
  if (kind == Operation::Kind::drop_copies) return Operation::Kind::merge;
  return kind == Operation::Kind::hold ? Operation::Kind::poll : kind;
}

/// Encodes the operation as a request and passes it to `send`.
template <typename Send>
SendResult send_encoded(Operation& operation, const wire::RequestHeader& header, Send send) {
  switch (operation.kind) {
    case Operation::Kind::get:
      return send(wire::MessageType::get,
                  wire::encode_briefly(wire::GetMessage{header, operation.key, operation.changed_from}));
    case Operation::Kind::write: {
      const wire::WriteMessage message{header, operation.write_request(), operation.precondition, operation.ttl};
      if (message.request.value.size() < kLeastSharedBytes) {
        return send(wire::MessageType::write, wire::encode_briefly(message));
      }
      const std::string front = wire::encode_without_value(message);
      const SharedBytes value = operation.share_value();
      return send(wire::MessageType::write, front, &value);
    }
    case Operation::Kind::transact:
      return send(wire::MessageType::transact, wire::encode_briefly(wire::BodyMessage{header, operation.body}));
    case Operation::Kind::list:
      return send(wire::MessageType::list, wire::encode_briefly(wire::BodyMessage{header, operation.body}));
    case Operation::Kind::merge:
      return send(wire::MessageType::merge, wire::encode(wire::MergeMessage{header, *operation.batch}));
    case Operation::Kind::poll:
      return send(wire::MessageType::poll, wire::encode_briefly(wire::BodyMessage{header, operation.body}));
    case Operation::Kind::hold:
      return send(wire::MessageType::hold, wire::encode_briefly(wire::BodyMessage{header, operation.body}));
    case Operation::Kind::watch:
    case Operation::Kind::drop_copies:
      break;
  }
  return send(wire::MessageType::drop_copies, wire::encode(wire::DropCopiesMessage{header, operation.cluster}));
}

}  // namespace

std::optional<Forwarder::Destination> Forwarder::destination_of(NodeId primary) const {
  if (has_out_of_reach_) {
    const base::Lock lock(mutex_);
    if (out_of_reach_.contains(primary)) return std::nullopt;
  }
  const ClusterMapPtr map = table_.map();
  const NodeRecord* const record = map->find(primary);
  if (record == nullptr) return std::nullopt;
  return Destination{
      {record->address, map->cluster, primary}, map->revision, parts_.scheduler.now(), map->least_protocol};
}

void Forwarder::send(const Destination& way, OperationId id) {
  std::error_code error;
  parts_.operations.visit(id, [&](Operation& operation) { error = send_under_lock(way, operation); });
  if (error) end_unsent(way.peer.node, id, error);
}

bool Forwarder::add_and_send(const Destination& way, OperationPtr& operation) {
  const OperationId id = operation->id;
  std::error_code error;
  const bool is_added =
      parts_.operations.add(operation, [&](Operation& added) { error = send_under_lock(way, added); });
  if (error) end_unsent(way.peer.node, id, error);
  return is_added;
}

std::error_code Forwarder::send_under_lock(const Destination& way, Operation& operation) {
  if (is_cut_off(way.peer.node)) return Errc::not_applied;
  if (operation.needs_protocol_3 && way.least_protocol == kBaseProtocol &&
      parts_.transport.protocol_of(way.peer, Lane::request) <= kBaseProtocol)
    return Errc::incompatible;
  const wire::RequestHeader header{operation.id, milliseconds_left(way.now, operation.deadline), operation.partition,
                                   way.revision};
  const auto send = [&](wire::MessageType type, std::string_view payload, const SharedBytes* rest = nullptr) {
    return parts_.transport.send(way.peer, Lane::request, {static_cast<std::uint16_t>(type), payload, rest});
  };
  const SendResult sent = send_encoded(operation, header, send);
  if (sent.error) return sent.error;
  parts_.metrics.forwarded.fetch_add(1, std::memory_order_relaxed);
  operation.state = Operation::State::sent;
  operation.sent_to = way.peer.node;
  operation.sent_at = way.now;
  operation.sent_by = way.revision;
  operation.connection = sent.connection;
  return {};
}

void Forwarder::set_cut_off_peers(std::set<NodeId> peers) {
  const base::Lock lock(mutex_);
  cut_off_ = std::move(peers);
  has_cut_off_ = !cut_off_.empty();
}

bool Forwarder::is_cut_off(NodeId node) const {
  if (!has_cut_off_) return false;
  const base::Lock lock(mutex_);
  return cut_off_.contains(node);
}

void Forwarder::end_unsent(NodeId primary, OperationId id, std::error_code error) {
  if (error == Errc::incompatible) return parts_.host.run_edit_fallback(id);
  if (error != Errc::unreachable) {
    if (auto operation = parts_.operations.take(id)) operation->fail(error);
    return;
  }
  note_failed_connection(primary);
  {
    const base::Lock lock(mutex_);
    out_of_reach_.insert(primary);
    has_out_of_reach_ = true;
  }
  retries_.add(id);
}

void Forwarder::note_failed_connection(NodeId node) {
  const Instant now = parts_.scheduler.now();
  const base::Lock lock(mutex_);
  failed_at_[node] = now;
}

void Forwarder::forget_failed_sends() {
  const base::Lock lock(mutex_);
  out_of_reach_.clear();
  has_out_of_reach_ = false;
}

void Forwarder::add_unresponsive_peers(Instant now, std::set<NodeId>& peers) {
  const Duration lease = table_.lease();
  parts_.operations.add_nodes_awaited_since(now - lease / 4, peers);
  const base::Lock lock(mutex_);
  std::erase_if(failed_at_, [&](const auto& item) { return now - item.second > lease; });
  for (const auto& [node, time] : failed_at_)
    peers.insert(node);
}

OperationId Forwarder::on_reply(const Peer& peer, Frame frame) {
  const auto type = static_cast<wire::MessageType>(frame.type);
  if (type == wire::MessageType::get_reply) {
    if (const auto reply = wire::decode_get_reply(frame.payload)) {
      return end_sent(reply->header, Operation::Kind::get, [&](Operation& operation) {
        std::optional<Entry> entry;
        if (reply->found) entry = Entry{.value = Value(reply->value), .version = reply->version, .ttl = reply->ttl};
        operation.on_get(reply->header.error_code(), std::move(entry));
      });
    }
  } else if (type == wire::MessageType::write_reply) {
    if (const auto reply = wire::decode_write_reply(frame.payload)) {
      return end_sent(reply->header, Operation::Kind::write,
                      [&](Operation& operation) { operation.on_write(reply->header.error_code(), reply->result); });
    }
  } else if (type == wire::MessageType::transact_reply) {
    if (auto reply = wire::decode_transact_reply(frame.payload)) {
      return end_sent(reply->header, Operation::Kind::transact, [&](Operation& operation) {
        operation.on_transact(reply->header.error_code(), std::move(reply->result));
      });
    }
  } else if (type == wire::MessageType::list_reply) {
    if (auto reply = wire::decode_list_reply(frame.payload)) {
      return end_sent(reply->header, Operation::Kind::list, [&](Operation& operation) {
        operation.on_list(reply->header.error_code(), std::move(reply->page));
      });
    }
  } else if (type == wire::MessageType::body_reply) {
    if (const auto reply = wire::decode_body_reply(frame.payload)) {
      return end_sent(reply->header, Operation::Kind::poll,
                      [&](Operation& operation) { operation.on_body(reply->header.error_code(), reply->body); });
    }
  } else if (type == wire::MessageType::done_reply) {
    if (const auto reply = wire::decode_done_reply(frame.payload)) {
      return end_sent(reply->header, Operation::Kind::merge,
                      [&](Operation& operation) { operation.on_done(reply->header.error_code()); });
    }
  }
  parts_.log(LogLevel::warning, fmt::format("dropped a malformed reply of {}", to_string(peer.address)));
  return 0;
}

template <typename End>
OperationId Forwarder::end_sent(const wire::ReplyHeader& header, Operation::Kind kind, End end) {
  if (header.code == wire::ReplyHeader::Code::wrong_node) return on_wrong_node(header);
  const bool is_certain = header.code == wire::ReplyHeader::Code::failed && header.error_code() == Errc::not_applied;
  const auto is_to_be_tried_again = [is_certain](const Operation& operation) {
    using enum Operation::Kind;
    return is_certain && (operation.kind == get || operation.kind == list || operation.kind == poll ||
                          (operation.kind == transact && operation.only_reads));
  };
  bool is_put_off = false;
  const OperationPtr ended = parts_.operations.take(header.request, [&](const Operation& operation) {
    // Ignore a reply of another kind: the operation has no handler for it.
    const bool fits = operation.state == Operation::State::sent && kind_of_reply(operation.kind) == kind;
    if (fits) answering_[operation.connection % answering_.size()] = operation.connection;
    is_put_off = fits && is_to_be_tried_again(operation);
    return fits && !is_put_off;
  });
  if (is_put_off) retries_.add(header.request);
  if (ended) end(*ended);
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
    partition = table_.partition_of(operation);
    sent_by = operation.sent_by;
  });
  if (!sent) return 0;
  Revision known = 0;
  const bool waits_for_map = table_.with_slot(partition, [&](PartitionSlot& slot) {
    known = slot.revision;
    if (header.revision <= known || table_.is_retired() || table_.is_detached()) return false;
    slot.parked.operations.push_back(id);
    return true;
  });
  if (!waits_for_map && known > sent_by) return id;  // this node got a newer map after it sent the operation
  waits_for_map ? parts_.membership.heard_of(table_.cluster(), header.revision) : retries_.add(id);
  return 0;
}

void Forwarder::on_broken(ConnectionId connection, std::error_code reason) {
  // A connection that was never established delivered nothing.
  const bool delivered_nothing =
      reason == Errc::unreachable || reason == Errc::incompatible || reason == Errc::access_denied;
  std::vector<OperationId> again;
  const std::vector<OperationPtr> unknown = parts_.operations.take_sent(
      connection, [&](const Operation& operation) { return !delivered_nothing && !operation.is_repeatable(); }, again);
  for (const OperationId id : again)
    retries_.add(id);
  for (const OperationPtr& operation : unknown)
    operation->fail(Errc::outcome_unknown);
}

void Forwarder::note_changed_members(const ClusterMap& before, const ClusterMap& after) {
  const Instant now = parts_.scheduler.now();
  const base::Lock lock(mutex_);
  for (const cluster::ChangedNode& node : cluster::changed_nodes(before, after)) {
    const bool goes_down =
        node.after != nullptr && node.after->state == NodeState::down && cluster::is_member(node.before);
    if (goes_down) down_since_[node.after->id] = now;
    if (node.after == nullptr && node.before->id != parts_.self) {
      former_members_.insert(Peer{node.before->address, before.cluster, node.before->id});
    }
  }
  // Remove the nodes that are members again.
  std::erase_if(former_members_, [&](const Peer& peer) { return after.find(peer.node) != nullptr; });
}

void Forwarder::release_reads(const ClusterMap& map) {
  const auto is_lost = [&](const Operation& waiting) {
    return waiting.kind != Operation::Kind::hold && waiting.in_cluster == map.cluster &&
           map.partitions[table_.partition_of(waiting)].primary != waiting.sent_to;
  };
  for (const OperationId id : parts_.operations.park_repeatable(is_lost))
    retries_.add(id);
}

void Forwarder::end_writes_to_down_members(Instant now, const std::set<NodeId>& excluded) {
  std::erase_if(down_since_, [&](const auto& item) {
    const auto& [node, since] = item;
    if (cluster::is_member(table_.map()->find(node))) return true;
    if (now - since < table_.lease() / 4) return false;
    const bool is_over = now - since >= table_.lease() * 5 / 4 || excluded.contains(node);
    const auto is_due = [this, is_over](const Operation& write) {
      return is_over || answering_[write.connection % answering_.size()] == write.connection;
    };
    for (const OperationPtr& write : parts_.operations.take_writes_sent_to(node, is_due))
      write->fail(Errc::outcome_unknown);
    return is_over;
  });
}

void Forwarder::disconnect_former_members() {
  std::set<Peer> former;
  {
    const base::Lock lock(mutex_);
    former = former_members_;
  }
  for (const Peer& peer : former) {
    if (parts_.operations.has_sent_to(peer.node)) continue;
    parts_.transport.disconnect(peer);
    const base::Lock lock(mutex_);
    former_members_.erase(peer);
  }
}

bool Forwarder::has_former_members() const {
  const base::Lock lock(mutex_);
  return !former_members_.empty();
}

}  // namespace dht::node
