// ClusterSession: runs, parks or refuses the requests of other nodes.

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "node/session/session.h"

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
    default:
      return type_number(MessageType::done_reply);
  }
}

bool is_request(std::uint16_t type) {
  const bool is_from_client = type == type_number(MessageType::transact) || type == type_number(MessageType::list);
  return is_from_client || (type >= type_number(MessageType::get) && type <= type_number(MessageType::drop_copies));
}

/// See Transport::has_room_for_reply. A small reply is not much larger than a refusal.
bool must_refuse_reply(Transport& transport, LinkId link, std::size_t bytes) {
  constexpr std::size_t kSmallReplyBytes = 512;
  return bytes > kSmallReplyBytes && !transport.has_room_for_reply(link, bytes);
}

}  // namespace

void ClusterSession::on_request(const LinkInfo& from, Frame frame) {
  if (from.lane == Lane::replication) {
    if (frame.type == type_number(MessageType::stream_piece)) on_piece(from, frame.payload);
    return;
  }
  const auto header = wire::decode_request_header(frame.payload);
  if (!is_request(frame.type) || !header || header->partition >= partitions_) {
    return close_senseless(from, "request");
  }
  serve_request(from, frame.type, frame.payload, *header);
}

void ClusterSession::close_senseless(const LinkInfo& from, std::string_view what) {
  log(LogLevel::warning,
      fmt::format("closed a connection of node {}: it sent a malformed {}", to_string(from.node), what));
  parts_.transport->close_link(from.link);
}

void ClusterSession::refuse_former_cluster(const LinkInfo& from, Frame frame) {
  if (from.lane == Lane::replication && frame.type == type_number(MessageType::stream_piece)) {
    const auto piece = wire::decode_stream_piece(frame.payload);
    if (piece) send_ack(from.link, {.stream = piece->stream, .index = piece->index, .refused = true});
    return;
  }
  if (from.lane != Lane::request || !is_request(frame.type)) return;
  if (const auto header = wire::decode_request_header(frame.payload)) {
    refuse_request(from, frame.type, header->request, 0);
  }
}

void ClusterSession::serve_request(const LinkInfo& from, std::uint16_t type, std::string_view payload,
                                   const wire::RequestHeader& header, RequestMemory::Reservation memory) {
  replica::ReplicaActions effects;
  bool refused = false;
  bool overloaded = false;
  bool malformed = false;
  Revision revision = 0;
  {
    PartitionSlot& slot = this->slot(header.partition);
    std::lock_guard lock(slot.mutex);
    revision = slot.revision;
    const Instant now = parts_.scheduler->now();
    if (is_late_merge(from, type, header.revision)) {
      refused = true;
    } else if (!retired_ && serves(slot, now)) {
      malformed = !run_request(slot, from, type, payload, now, effects);
      conclude_step(slot, effects);
    } else if (!retired_ && !detached_ && (slot.primary == parts_.self || header.revision > slot.revision)) {
      overloaded = !park(slot, from, type, payload, header.deadline_ms, std::move(memory));
    } else {
      refused = true;
    }
  }
  if (malformed) return close_senseless(from, "request");
  if (refused) return refuse_request(from, type, header.request, revision);
  if (header.revision > revision) parts_.membership->heard_of(cluster(), header.revision);
  if (overloaded) return send_refusal(from, type, reply_header(header.request, Errc::overloaded));
  answer(effects);
}

bool ClusterSession::park(PartitionSlot& slot, const LinkInfo& from, std::uint16_t type, std::string_view payload,
                          std::uint32_t deadline_ms, RequestMemory::Reservation memory) {
  // Limit only clients' requests. A joining node sends few batches, and a refused batch would end the join.
  const bool is_limited = type != type_number(MessageType::merge) && type != type_number(MessageType::drop_copies);
  if (is_limited && !memory) memory = parts_.request_memory->take(payload.size());
  if (is_limited && !memory) return false;
  const std::chrono::milliseconds left{deadline_ms};
  const Instant expires = parts_.scheduler->now() + std::min(left - std::min(left / 4, kRefusalMargin), kLongestParked);
  slot.parked_requests.push_back({from, type, std::string(payload), expires, std::move(memory)});
  if (!has_parked_requests_.exchange(true)) (*parts_.run_housekeeping)();
  return true;
}

bool ClusterSession::is_late_merge(const LinkInfo& from, std::uint16_t type, Revision asker) const {
  if (type != type_number(MessageType::merge)) return false;
  const ClusterMapPtr map = this->map();
  if (asker > map->revision) return false;  // a newer map may list the sender as joining
  const NodeRecord* node = map->find(from.node);
  return node == nullptr || node->state != NodeState::joining;
}

void ClusterSession::refuse_request(const LinkInfo& from, std::uint16_t type, std::uint64_t request,
                                    Revision revision) {
  send_refusal(from, type, {.request = request, .code = ReplyHeader::Code::wrong_node, .revision = revision});
}

void ClusterSession::send_refusal(const LinkInfo& from, std::uint16_t type, const ReplyHeader& header) {
  const std::string payload = encode_refusal(type, header);
  static_cast<void>(parts_.transport->reply(from.link, {reply_type(type), payload}));
}

bool ClusterSession::run_request(PartitionSlot& slot, const LinkInfo& from, std::uint16_t type,
                                 std::string_view payload, Instant now, replica::ReplicaActions& effects) {
  switch (static_cast<MessageType>(type)) {
    case MessageType::get: {
      const auto message = wire::decode_get(payload);
      if (!message || partition_of(message->key) != message->header.partition) return false;
      GetHandler handler = get_replier(from.link, message->header.request);
      const Duration wait = std::chrono::milliseconds(message->header.deadline_ms) - kWaitMargin;
      effects.answer(handler, read_in(slot, message->key, message->changed_from, wait, now, handler, effects));
      return true;
    }
    case MessageType::write: {
      const auto message = wire::decode_write(payload);
      if (!message || partition_of(message->request.key) != message->header.partition) return false;
      WriteHandler handler = write_replier(from.link, message->header.request);
      const WriteOptions options{.precondition = message->precondition, .ttl = message->ttl};
      effects.answer(handler, write_in(slot, message->request, options, now, handler, effects));
      return true;
    }
    case MessageType::transact: {
      const auto message = wire::decode_body_message(payload);
      const auto steps = message ? wire::decode_steps(message->body) : std::nullopt;
      const auto is_here = [&](const TransactionStep& step) {
        return partition_of(step.key) == message->header.partition;
      };
      if (!steps || !std::ranges::all_of(*steps, is_here)) return false;
      const bool only_reads =
          std::ranges::count(*steps, TransactionStep::Action::read, &TransactionStep::action) == std::ssize(*steps);
      TransactionHandler handler = transact_replier(from.link, message->header.request, only_reads);
      effects.answer(handler, transact_in(slot, *steps, now, handler, effects));
      return true;
    }
    case MessageType::list: {
      const auto message = wire::decode_body_message(payload);
      const auto request = message ? wire::decode_list_request(message->body) : std::nullopt;
      if (!request) return false;
      list_in(slot, *request, now, list_replier(from.link, message->header.request), effects);
      return true;
    }
    case MessageType::merge: {
      auto message = wire::decode_merge(payload);
      if (!message) return false;
      note_marks(message->batch.changes);
      slot.replica->merge(std::move(message->batch), operation_time(now),
                          done_replier(from.link, message->header.request), effects);
      return true;
    }
    case MessageType::drop_copies: {
      const auto message = wire::decode_drop_copies(payload);
      if (!message) return false;
      slot.replica->drop_copies(message->cluster, done_replier(from.link, message->header.request), effects);
      return true;
    }
    default:
      return false;
  }
}

// The handlers that the next functions return may outlive the session, so they use only the transport. They ignore
// errors: if the connection has ended, the sender of the request notices.

GetHandler ClusterSession::get_replier(LinkId link, std::uint64_t request) {
  return [transport = parts_.transport, link, request](std::error_code error, std::optional<Entry> entry) {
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

WriteHandler ClusterSession::write_replier(LinkId link, std::uint64_t request) {
  return [transport = parts_.transport, link, request](std::error_code error, WriteResult result) {
    const std::string_view payload = wire::encode_briefly(wire::WriteReply{reply_header(request, error), result});
    static_cast<void>(transport->reply(link, {type_number(MessageType::write_reply), payload}));
  };
}

TransactionHandler ClusterSession::transact_replier(LinkId link, std::uint64_t request, bool only_reads) {
  return [transport = parts_.transport, link, request, only_reads](std::error_code error, TransactionResult result) {
    std::string_view payload =
        wire::encode_briefly(wire::TransactReply{reply_header(request, error), std::move(result)});
    if (only_reads && must_refuse_reply(*transport, link, payload.size()))
      payload = wire::encode_briefly(wire::TransactReply{reply_header(request, Errc::overloaded), {}});
    static_cast<void>(transport->reply(link, {type_number(MessageType::transact_reply), payload}));
  };
}

ClusterSession::PageHandler ClusterSession::list_replier(LinkId link, std::uint64_t request) {
  return [transport = parts_.transport, link, request](std::error_code error, wire::PartitionPage page) {
    std::string_view payload = wire::encode_briefly(wire::ListReply{reply_header(request, error), std::move(page)});
    if (must_refuse_reply(*transport, link, payload.size()))
      payload = wire::encode_briefly(wire::ListReply{reply_header(request, Errc::overloaded), {}});
    static_cast<void>(transport->reply(link, {type_number(MessageType::list_reply), payload}));
  };
}

replica::DoneHandler ClusterSession::done_replier(LinkId link, std::uint64_t request) {
  return [transport = parts_.transport, link, request](std::error_code error) {
    const std::string payload = wire::encode(wire::DoneReply{reply_header(request, error)});
    static_cast<void>(transport->reply(link, {type_number(MessageType::done_reply), payload}));
  };
}

void ClusterSession::expire_parked_requests(Instant now) {
  if (!has_parked_requests_.exchange(false)) return;
  for (PartitionId partition = 0; partition < partitions_; ++partition) {
    PartitionSlot& slot = this->slot(partition);
    std::vector<ParkedRequest> expired;
    {
      std::lock_guard lock(slot.mutex);
      if (slot.parked_requests.empty()) continue;
      const auto first = std::stable_partition(slot.parked_requests.begin(), slot.parked_requests.end(),
                                               [now](const ParkedRequest& request) { return request.expires > now; });
      std::move(first, slot.parked_requests.end(), std::back_inserter(expired));
      slot.parked_requests.erase(first, slot.parked_requests.end());
      if (!slot.parked_requests.empty()) has_parked_requests_ = true;
    }
    for (const ParkedRequest& request : expired) {
      const auto header = wire::decode_request_header(request.payload);
      send_refusal(request.from, request.type, reply_header(header->request, Errc::not_applied));
    }
  }
}

}  // namespace dht::node
