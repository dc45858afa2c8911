#include "node/session/routing/peer_server.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <dht/error.h>

#include "map/node_roles.h"
#include "node/session/operations/operation.h"

namespace dht::node {
namespace {

using wire::MessageType;
using wire::ReplyHeader;

/// The longest time for which a request is parked, even if its deadline is later.
constexpr std::chrono::milliseconds kLongestParked = std::chrono::minutes(10);
/// See Transport::has_room_for_reply. A small reply is not much larger than a refusal.
constexpr std::size_t kSmallReplyBytes = 512;

ReplyHeader reply_header(std::uint64_t request, std::error_code error, const wire::ReplyCost& cost = {}) {
  ReplyHeader header{.request = request, .revision = cost.pack()};
  if (error) {
    header.code = ReplyHeader::Code::failed;
    header.error = static_cast<std::uint8_t>(
        error.category() == error_category() ? error.value() : static_cast<int>(Errc::not_applied));
  }
  return header;
}

ReplyHeader wrong_node(std::uint64_t request, Revision revision) {
  return {.request = request, .code = ReplyHeader::Code::wrong_node, .revision = revision};
}

/// Ignores errors: if the connection has ended, the sender of the request notices.
template <typename Kind>
void send_reply(Transport& transport, LinkId link, const ReplyHeader& header, typename Kind::Result result = {},
                bool is_refusable = false) {
  constexpr auto kType = static_cast<std::uint16_t>(Kind::kTraits.reply_type);
  SharedBytes rest;
  if constexpr (std::is_same_v<typename Kind::Result, std::optional<Entry>>) {
    if (result && result->value.size() >= kLeastSharedBytes) {
      const auto value = std::make_shared<const std::string>(std::exchange(result->value, {}).release());
      rest = {value, *value};
    }
  }
  const wire::EncodedMessage reply = request::encode_reply<Kind>(header, result);
  const std::string_view payload = reply.bytes();
  const std::size_t bytes = payload.size() + rest.bytes.size();
  if (is_refusable && bytes > kSmallReplyBytes && !transport.has_room_for_reply(link, bytes))
    return send_reply<Kind>(transport, link, reply_header(header.request, Errc::overloaded));
  static_cast<void>(rest.bytes.empty()
                        ? transport.reply(link, {kType, payload})
                        : transport.reply(link, {kType, wire::with_size_of(rest.bytes, payload), &rest}));
}

}  // namespace

bool PeerServer::on_request(const LinkInfo& from, Frame frame, RequestMemory::Reservation memory,
                            std::optional<Parked::Wait> parked) {
  bool is_sound = false;
  request::PeerKinds::find(MessageType{frame.type}, [&]<typename Kind>(std::type_identity<Kind>) {
    is_sound = serve<Kind>(from, frame, memory, parked);
  });
  return is_sound;
}

void PeerServer::refuse(const LinkInfo& from, Frame frame) {
  const auto header = wire::decode_request_header(frame.payload);
  if (header) send_refusal(from.link, frame.type, wrong_node(header->request, 0));
}

void PeerServer::send_refusal(LinkId link, std::uint16_t type, const ReplyHeader& header) {
  request::PeerKinds::find(
      MessageType{type}, [&]<typename Kind>(std::type_identity<Kind>) { send_reply<Kind>(transport_, link, header); });
}

template <typename Kind>
bool PeerServer::serve(const LinkInfo& from, Frame frame, RequestMemory::Reservation& memory,
                       std::optional<Parked::Wait> parked) {
  auto message = request::decode_request<Kind>(frame.payload);
  if (!message || message->header.partition >= table_.size()) return false;
  const wire::RequestHeader& header = message->header;
  const request::Facts facts = message->body.facts();
  if (!facts.key.empty() && table_.partition_of(facts.key) != header.partition) return false;
  // The captures fit into a Function without an allocation.
  const auto reply_to = [&](Instant arrived) {
    return [&transport = transport_, &table = table_, link = from.link, id = header.request, arrived,
            deadline_ms = header.deadline_ms, partition = static_cast<std::uint16_t>(header.partition),
            is_refusable = facts.effect != request::Effect::writes,
            parked_for = parked ? std::optional(parked->cause) : std::nullopt](std::error_code error,
                                                                               typename Kind::Result result) {
      wire::ReplyCost cost;
      // The handler of a request to the node may outlive the table.
      if (Kind::kTraits.origin == request::Traits::Origin::client &&
          Kind::kTraits.target != request::Traits::Target::node) {
        cost.wait = table.now() - arrived;
        if (error && !is_refusable && error == wire::kWrongTerm)
          return send_reply<Kind>(transport, link, wrong_node(id, table.map()->revision));
        // The sender repeats a read by itself, but a write only after this reply.
        if (error && !is_refusable &&
            table.awaits_hand_over(partition, error, std::chrono::milliseconds(deadline_ms) - cost.wait))
          return send_reply<Kind>(transport, link, wrong_node(id, 0));
        cost.cause = parked_for.value_or(base::StorageScope::cause_of_wait());
      }
      if constexpr (std::is_base_of_v<request::Transact, Kind>) cost.touched_bytes = error ? 0 : result.touched_bytes;
      send_reply<Kind>(transport, link, reply_header(id, error, cost), std::move(result), is_refusable);
    };
  };
  if constexpr (Kind::kTraits.target == request::Traits::Target::node) {
    parts_.host.hold(from.cluster, message->body, reply_to(table_.now()));
  } else {
    enum class Fate { taken, wrong_node, sender_down, overloaded } fate = Fate::wrong_node;
    Revision revision = 0;
    const auto is_late = [&] { return std::is_same_v<Kind, request::Merge> && has_join_ended(from, header.revision); };
    const auto park_in = [&](PartitionSlot& slot, base::DelayCause cause) {
      // A joining node sends few batches, and a refused batch would end the join. Polls are limited by their sender.
      const bool is_limited = Kind::kTraits.origin == request::Traits::Origin::client;
      if (is_limited && !memory) memory = request_memory_.take(frame.payload.size());
      fate = is_limited && !memory ? Fate::overloaded : Fate::taken;
      if (fate != Fate::taken) return;
      park(slot, from, frame, header.deadline_ms, std::move(memory), {parked ? parked->since : table_.now(), cause});
    };
    const auto take = [&](Primary& primary) {
      revision = primary.revision();
      if (is_late()) return;
      // The write may have waited in a paused sender, which must first confirm that its caller still waits.
      const bool may_be_late =
          header.attempt && header.revision < revision && !cluster::is_member(table_.map()->find(from.node));
      fate = may_be_late ? Fate::sender_down : Fate::taken;
      if (may_be_late) return;
      const Instant arrived = parked ? parked->since : primary.now();
      const Instant deadline = arrived + std::chrono::milliseconds(header.deadline_ms);
      primary.set_deadline(deadline);
      if (primary.must_wait(message->body, arrived)) {
        if (!parked) primary.count_wait();
        return park_in(primary.slot(), base::DelayCause::queue);
      }
      primary.run(message->body, deadline - primary.now() - kWaitMargin, reply_to(arrived));
    };
    const auto wait = [&](PartitionSlot& slot) {
      revision = slot.revision;
      if (table_.is_retired() || table_.is_detached() || is_late()) return;
      if (slot.primary != table_.self() && header.revision <= revision) return;
      park_in(slot, base::DelayCause::failover);
    };
    with_primary(parts_, header.partition, take, wait, Kind::kTraits.origin == request::Traits::Origin::join);
    if (fate == Fate::wrong_node) {
      send_refusal(from.link, frame.type, wrong_node(header.request, revision));
    } else if (fate == Fate::sender_down) {
      send_refusal(from.link, frame.type, {header.request, ReplyHeader::Code::sender_down, 0, revision});
    } else if (header.revision > revision) {
      membership_.heard_of(table_.cluster(), header.revision);
    }
    if (fate == Fate::overloaded) reply_to(table_.now())(Errc::overloaded, {});
  }
  return true;
}

void PeerServer::park(PartitionSlot& slot, const LinkInfo& from, Frame frame, std::uint32_t deadline_ms,
                      RequestMemory::Reservation memory, Parked::Wait wait) {
  const Instant expires =
      wait.since + std::min<Duration>(before_refusal(std::chrono::milliseconds(deadline_ms)), kLongestParked);
  slot.parked.requests.push_back(
      {from, frame.type, std::string(frame.payload), expires, std::move(memory), wait, slot.parked.operations.size()});
  if (!has_parked_requests_.exchange(true)) parts_.host.wake_housekeeping();
}

bool PeerServer::has_join_ended(const LinkInfo& from, Revision asker) const {
  const ClusterMapPtr map = table_.map();
  if (asker > map->revision) return false;  // a newer map may list the sender as joining
  const NodeRecord* node = map->find(from.node);
  return node == nullptr || node->state != NodeState::joining;
}

void PeerServer::expire_parked_requests(Instant now) {
  if (!has_parked_requests_.exchange(false)) return;
  std::vector<Parked::Request> expired;
  table_.for_each_slot([&](PartitionId, PartitionSlot& slot) {
    std::vector<Parked::Request>& requests = slot.parked.requests;
    if (requests.empty()) return;
    const auto first = std::stable_partition(requests.begin(), requests.end(),
                                             [now](const Parked::Request& request) { return request.expires > now; });
    std::move(first, requests.end(), std::back_inserter(expired));
    requests.erase(first, requests.end());
    if (!requests.empty()) has_parked_requests_ = true;
  });
  for (const Parked::Request& request : expired) {
    const auto header = wire::decode_request_header(request.payload);
    const wire::ReplyCost cost{.wait = now - request.wait.since, .cause = request.wait.cause};
    send_refusal(request.from.link, request.type, reply_header(header->request, Errc::not_applied, cost));
  }
}

}  // namespace dht::node
