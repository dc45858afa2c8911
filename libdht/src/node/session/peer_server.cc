#include "node/session/peer_server.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <dht/error.h>

#include "wire/client.h"
#include "wire/message_type.h"

namespace dht::node {
namespace {

using wire::MessageType;
using wire::ReplyHeader;

/// The longest time for which a request is parked, even if its deadline is later.
constexpr std::chrono::milliseconds kLongestParked = std::chrono::minutes(10);
/// Parked requests are refused this long before their deadline, so that the refusal reaches the sender in time.
constexpr std::chrono::milliseconds kRefusalMargin{250};

constexpr std::uint16_t type_number(MessageType type) { return static_cast<std::uint16_t>(type); }

ReplyHeader reply_header(std::uint64_t request, std::error_code error) {
  ReplyHeader header{.request = request};
  if (error) {
    header.code = ReplyHeader::Code::failed;
    header.error = static_cast<std::uint8_t>(
        error.category() == error_category() ? error.value() : static_cast<int>(Errc::not_applied));
  }
  return header;
}

/// Encodes the reply that refuses a request of this type.
std::string encode_refusal(std::uint16_t type, const ReplyHeader& header) {
  switch (static_cast<MessageType>(type)) {
    case MessageType::get:
      return wire::encode(wire::GetReply{.header = header});
    case MessageType::write:
      return wire::encode(wire::WriteReply{.header = header});
    case MessageType::transact:
      return std::string(wire::encode_briefly(wire::TransactReply{.header = header}));
    case MessageType::list:
      return std::string(wire::encode_briefly(wire::ListReply{.header = header}));
    default:
      return wire::encode(wire::DoneReply{.header = header});
  }
}

std::uint16_t reply_type(std::uint16_t type) {
  switch (static_cast<MessageType>(type)) {
    case MessageType::get:
      return type_number(MessageType::get_reply);
    case MessageType::write:
      return type_number(MessageType::write_reply);
    case MessageType::transact:
      return type_number(MessageType::transact_reply);
    case MessageType::list:
      return type_number(MessageType::list_reply);
    case MessageType::poll:
    case MessageType::hold:
      return type_number(MessageType::body_reply);
    default:
      return type_number(MessageType::done_reply);
  }
}

bool is_request(std::uint16_t type) {
  const bool is_from_client = type == type_number(MessageType::transact) || type == type_number(MessageType::list);
  const bool is_for_watches = type == type_number(MessageType::poll) || type == type_number(MessageType::hold);
  return is_from_client || is_for_watches ||
         (type >= type_number(MessageType::get) && type <= type_number(MessageType::drop_copies));
}

/// See Transport::has_room_for_reply. A small reply is not much larger than a refusal.
bool must_refuse_reply(Transport& transport, LinkId link, std::size_t bytes) {
  constexpr std::size_t kSmallReplyBytes = 512;
  return bytes > kSmallReplyBytes && !transport.has_room_for_reply(link, bytes);
}

void send_refusal(Transport& transport, LinkId link, std::uint16_t type, const ReplyHeader& header) {
  const std::string payload = encode_refusal(type, header);
  static_cast<void>(transport.reply(link, {reply_type(type), payload}));
}

ReplyHeader wrong_node(std::uint64_t request, Revision revision) {
  return {.request = request, .code = ReplyHeader::Code::wrong_node, .revision = revision};
}

// The handlers that the next functions return may outlive the session, so they use only the transport. They ignore
// errors: if the connection has ended, the sender of the request notices.

GetHandler get_replier(Transport* transport, LinkId link, std::uint64_t request) {
  return [transport, link, request](std::error_code error, std::optional<Entry> entry) {
    if (entry && must_refuse_reply(*transport, link, entry->value.size())) {
      error = Errc::overloaded;
      entry.reset();
    }
    wire::GetReply reply{.header = reply_header(request, error)};
    if (entry) {
      reply.found = true;
      reply.version = entry->version;
      reply.ttl = entry->ttl;
      reply.value = entry->value.view();
    }
    if (reply.value.size() >= kLeastSharedBytes) {
      const std::string front = wire::encode_without_value(reply);
      const auto value = std::make_shared<const std::string>(std::move(entry->value).release());
      const SharedBytes rest{value, *value};
      static_cast<void>(transport->reply(link, {type_number(MessageType::get_reply), front, &rest}));
      return;
    }
    const std::string_view payload = wire::encode_briefly(reply);
    static_cast<void>(transport->reply(link, {type_number(MessageType::get_reply), payload}));
  };
}

WriteHandler write_replier(Transport* transport, LinkId link, std::uint64_t request) {
  return [transport, link, request](std::error_code error, WriteResult result) {
    const std::string_view payload = wire::encode_briefly(wire::WriteReply{reply_header(request, error), result});
    static_cast<void>(transport->reply(link, {type_number(MessageType::write_reply), payload}));
  };
}

TransactionHandler transact_replier(Transport* transport, LinkId link, std::uint64_t request, bool is_read) {
  return [transport, link, request, is_read](std::error_code error, TransactionResult result) {
    std::string_view payload =
        wire::encode_briefly(wire::TransactReply{reply_header(request, error), std::move(result)});
    if (is_read && must_refuse_reply(*transport, link, payload.size()))
      payload = wire::encode_briefly(wire::TransactReply{reply_header(request, Errc::overloaded), {}});
    static_cast<void>(transport->reply(link, {type_number(MessageType::transact_reply), payload}));
  };
}

PageHandler list_replier(Transport* transport, LinkId link, std::uint64_t request) {
  return [transport, link, request](std::error_code error, wire::PartitionPage page) {
    std::string_view payload = wire::encode_briefly(wire::ListReply{reply_header(request, error), std::move(page)});
    if (must_refuse_reply(*transport, link, payload.size()))
      payload = wire::encode_briefly(wire::ListReply{reply_header(request, Errc::overloaded), {}});
    static_cast<void>(transport->reply(link, {type_number(MessageType::list_reply), payload}));
  };
}

BodyHandler body_replier(Transport* transport, LinkId link, std::uint64_t request) {
  return [transport, link, request](std::error_code error, std::string_view body) {
    if (must_refuse_reply(*transport, link, body.size())) error = Errc::overloaded;
    const std::string_view payload =
        wire::encode_briefly(wire::BodyReply{reply_header(request, error), error ? std::string_view() : body});
    static_cast<void>(transport->reply(link, {type_number(MessageType::body_reply), payload}));
  };
}

replica::DoneHandler done_replier(Transport* transport, LinkId link, std::uint64_t request) {
  return [transport, link, request](std::error_code error) {
    const std::string payload = wire::encode(wire::DoneReply{reply_header(request, error)});
    static_cast<void>(transport->reply(link, {type_number(MessageType::done_reply), payload}));
  };
}

}  // namespace

void PeerServer::on_request(const LinkInfo& from, Frame frame) {
  const auto header = wire::decode_request_header(frame.payload);
  if (!is_request(frame.type) || !header || header->partition >= table_.size())
    return parts_.close_malformed(from, "request");
  if (frame.type != type_number(MessageType::hold)) return serve(from, frame.type, frame.payload, *header);
  const auto request = wire::decode_hold_request(frame.payload.substr(wire::kRequestHeaderBytes));
  if (!request) return parts_.close_malformed(from, "request");
  parts_.host.hold(from.cluster, *request, body_replier(&parts_.transport, from.link, header->request));
}

void PeerServer::refuse(const LinkInfo& from, Frame frame) {
  const auto header = is_request(frame.type) ? wire::decode_request_header(frame.payload) : std::nullopt;
  if (header) send_refusal(parts_.transport, from.link, frame.type, wrong_node(header->request, 0));
}

void PeerServer::rerun(Parked::Request request) {
  serve(request.from, request.type, request.payload, *wire::decode_request_header(request.payload),
        std::move(request.memory));
}

void PeerServer::serve(const LinkInfo& from, std::uint16_t type, std::string_view payload,
                       const wire::RequestHeader& header, RequestMemory::Reservation memory) {
  enum class Fate { taken, wrong_node, overloaded, malformed } fate = Fate::wrong_node;
  Revision revision = 0;
  const auto take = [&](Primary& primary) {
    revision = primary.revision();
    if (is_late_merge(from, type, header.revision)) return;
    fate = run(primary, from.link, type, payload) ? Fate::taken : Fate::malformed;
  };
  const auto wait = [&](PartitionSlot& slot) {
    revision = slot.revision;
    if (table_.is_retired() || table_.is_detached() || is_late_merge(from, type, header.revision)) return;
    if (slot.primary != parts_.self && header.revision <= revision) return;
    fate = park(slot, from, type, payload, header.deadline_ms, std::move(memory)) ? Fate::taken : Fate::overloaded;
  };
  with_primary(table_, header.partition, take, wait);
  if (fate == Fate::malformed) return parts_.close_malformed(from, "request");
  if (fate == Fate::wrong_node)
    return send_refusal(parts_.transport, from.link, type, wrong_node(header.request, revision));
  if (header.revision > revision) parts_.membership.heard_of(table_.cluster(), header.revision);
  if (fate == Fate::overloaded)
    send_refusal(parts_.transport, from.link, type, reply_header(header.request, Errc::overloaded));
}

bool PeerServer::park(PartitionSlot& slot, const LinkInfo& from, std::uint16_t type, std::string_view payload,
                      std::uint32_t deadline_ms, RequestMemory::Reservation memory) {
  // Limit only clients' requests. A joining node sends few batches, and a refused batch would end the join.
  // Polls are limited by the node that sends them.
  const bool is_limited = type != type_number(MessageType::merge) && type != type_number(MessageType::drop_copies) &&
                          type != type_number(MessageType::poll);
  if (is_limited && !memory) memory = parts_.request_memory.take(payload.size());
  if (is_limited && !memory) return false;
  const std::chrono::milliseconds left{deadline_ms};
  const Instant expires = parts_.scheduler.now() + std::min(left - std::min(left / 4, kRefusalMargin), kLongestParked);
  slot.parked.requests.push_back({from, type, std::string(payload), expires, std::move(memory)});
  if (!has_parked_requests_.exchange(true)) parts_.host.wake_housekeeping();
  return true;
}

bool PeerServer::is_late_merge(const LinkInfo& from, std::uint16_t type, Revision asker) const {
  if (type != type_number(MessageType::merge)) return false;
  const ClusterMapPtr map = table_.map();
  if (asker > map->revision) return false;  // a newer map may list the sender as joining
  const NodeRecord* node = map->find(from.node);
  return node == nullptr || node->state != NodeState::joining;
}

bool PeerServer::run(Primary& primary, LinkId link, std::uint16_t type, std::string_view payload) {
  Transport* const transport = &parts_.transport;
  switch (static_cast<MessageType>(type)) {
    case MessageType::get: {
      const auto message = wire::decode_get(payload);
      if (!message || table_.partition_of(message->key) != message->header.partition) return false;
      GetHandler handler = get_replier(transport, link, message->header.request);
      const Duration wait = std::chrono::milliseconds(message->header.deadline_ms) - kWaitMargin;
      primary.answer(handler, primary.get(message->key, message->changed_from, wait, handler));
      return true;
    }
    case MessageType::write: {
      const auto message = wire::decode_write(payload);
      if (!message || table_.partition_of(message->request.key) != message->header.partition) return false;
      WriteHandler handler = write_replier(transport, link, message->header.request);
      const WriteOptions options{.precondition = message->precondition, .ttl = message->ttl};
      primary.answer(handler, primary.write(message->request, options, handler));
      return true;
    }
    case MessageType::transact: {
      const auto message = wire::decode_body_message(payload);
      const auto steps = message ? wire::decode_steps(message->body) : std::nullopt;
      const auto is_here = [&](const TransactionStep& step) {
        return table_.partition_of(step.key) == message->header.partition;
      };
      if (!steps || !std::ranges::all_of(*steps, is_here)) return false;
      TransactionHandler handler = transact_replier(transport, link, message->header.request, base::only_reads(*steps));
      primary.answer(handler, primary.transact(*steps, handler));
      return true;
    }
    case MessageType::list: {
      const auto message = wire::decode_body_message(payload);
      const auto request = message ? wire::decode_list_request(message->body) : std::nullopt;
      if (!request) return false;
      primary.list(*request, list_replier(transport, link, message->header.request));
      return true;
    }
    case MessageType::poll: {
      const auto request = wire::decode_poll_request(payload.substr(wire::kRequestHeaderBytes));
      if (!request) return false;
      primary.poll(*request, [reply = body_replier(transport, link, wire::decode_request_header(payload)->request)](
                                 std::error_code error, const wire::PollAnswer& answer) mutable {
        reply(error, wire::encode(answer));
      });
      return true;
    }
    case MessageType::merge: {
      auto message = wire::decode_merge(payload);
      if (!message) return false;
      origins_.add_from(message->batch.changes);
      primary.merge(std::move(message->batch), done_replier(transport, link, message->header.request));
      return true;
    }
    case MessageType::drop_copies: {
      const auto message = wire::decode_drop_copies(payload);
      if (!message) return false;
      primary.drop_copies(message->cluster, done_replier(transport, link, message->header.request));
      return true;
    }
    default:
      return false;
  }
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
    send_refusal(parts_.transport, request.from.link, request.type, reply_header(header->request, Errc::not_applied));
  }
}

}  // namespace dht::node
