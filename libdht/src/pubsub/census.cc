#include "pubsub/census.h"

#include <algorithm>

#include "pubsub/outbox.h"
#include "wire/message_type.h"

namespace dht::pubsub {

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

}  // namespace dht::pubsub
