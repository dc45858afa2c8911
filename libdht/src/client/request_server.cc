#include "client/request_server.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/transaction_run.h"
#include "wire/transaction.h"
#include "wire/watch.h"

namespace dht::client {
namespace {

using wire::MessageType;

/// A page with this many bytes, and one largest entry, fits into a frame.
constexpr std::uint32_t kLargestPageBytes = 1024 * 1024;

/// Further reads that wake at the same moment are refused, and their client sends them again.
constexpr std::size_t kMostWokenBytes = std::size_t{8} << 20;

std::size_t value_bytes(const std::optional<Entry>& entry) { return entry ? entry->value.size() : 0; }
std::size_t value_bytes(const ChangePage& page) {
  std::size_t bytes = 0;
  for (const WatchEvent& event : page.events)
    bytes += event.key.size() + event.entry.value.size();
  return bytes;
}
std::size_t value_bytes(const std::string& body) { return body.size(); }
std::size_t value_bytes(const auto& /*other_result*/) { return 0; }

bool waits_for_change(RequestKind kind) {
  return kind == RequestKind::wait || kind == RequestKind::watch || kind == RequestKind::receive;
}

Frame frame_of(MessageType type, std::string_view payload) { return {static_cast<std::uint16_t>(type), payload}; }

}  // namespace

bool RequestServer::handle(std::span<const Frame> frames) {
  bool is_sound = true;
  for (const Frame& frame : frames) {
    const auto header = wire::decode_request_header(frame.payload);
    const MessageType type{frame.type};
    is_sound =
        header && (type == MessageType::cancel || type == MessageType::routes || !open_.contains(header->request));
    if (!is_sound || has_said_goodbye_) break;
    if (type == MessageType::cancel) {
      // The primary would keep a cancelled waiting read anyway, so it must go on counting for the limits.
      const auto open = open_.find(header->request);
      if (open != open_.end() && open->second.admission.kind != RequestKind::wait) cancel(header->request);
    } else if (type == MessageType::routes) {
      confirm_batch();
      const auto request = wire::decode_routes_request(frame.payload);
      is_sound = request.has_value();
      if (!is_sound) break;
      answer_routes(*request);
    } else if (batch_.empty() && !is_in_cluster()) {
      send_elsewhere(header->request);
    } else {
      if (batch_.empty()) batch_output_ = output_.size();
      batch_.push_back({header->request});
      if (!begin(frame, *header)) refuse(header->request, Errc::invalid_argument);
    }
  }
  confirm_batch();
  if (!is_sound) stop();
  return is_sound;
}

bool RequestServer::is_in_cluster() {
  if (is_stopped_ || !cluster_) return false;
  const ClusterMapPtr map = host_.map();
  if (map->table() != cluster_) return false;
  revision_ = wire::routes_revision(*map);
  return true;
}

void RequestServer::confirm_batch() {
  if (!batch_.empty() && !is_in_cluster()) {
    output_.resize(batch_output_);
    for (const Begun& begun : batch_) {
      cancel(begun.request);
      if (const auto open = open_.find(begun.request); open != open_.end()) forget(open);
      begun.may_write ? refuse(begun.request, Errc::outcome_unknown) : send_elsewhere(begun.request);
    }
    // The handlers of these operations must not answer a later request with the same number.
    stop();
  }
  batch_.clear();
}

// Operations.

/// Returns false if the request is malformed.
bool RequestServer::begin(Frame frame, const wire::RequestHeader& header) {
  const std::chrono::milliseconds deadline(header.deadline_ms);
  const OpenRequest read{.bytes = frame.payload.size()};
  const OpenRequest write{.bytes = frame.payload.size(), .may_write = true};
  Table& table = host_.table();
  switch (MessageType{frame.type}) {
    case MessageType::get: {
      const auto get = wire::decode_get(frame.payload);
      if (!get) return false;
      // A read that may not wait is answered at once, so its client polls.
      const bool waits = get->changed_from && host_.admit_waiting_read();
      const ReadOptions options{waits ? std::min(deadline, wire::kLongestClientWait) : deadline,
                                waits ? get->changed_from : std::nullopt};
      start(header.request, {.bytes = read.bytes, .known = get->changed_from},
            waits ? RequestKind::wait : RequestKind::get,
            [&](auto done) { return table.get(get->key, options, std::move(done)); });
      return true;
    }
    case MessageType::write: {
      const auto message = wire::decode_write(frame.payload);
      if (!message) return false;
      const bool is_put = message->request.kind == WriteRequest::Kind::put;
      start(header.request, write, is_put ? RequestKind::put : RequestKind::erase, [&](auto done) {
        return table.write(message->request, {deadline, message->precondition, message->ttl}, std::move(done));
      });
      return true;
    }
    case MessageType::transact: {
      const auto steps = wire::decode_steps(frame.payload.substr(wire::kRequestHeaderBytes));
      if (!steps) return false;
      start(header.request, base::only_reads(*steps) ? read : write, RequestKind::transact,
            [&](auto done) { return table.transact(*steps, {deadline}, std::move(done)); });
      return true;
    }
    case MessageType::list: {
      const auto list = wire::decode_list_request(frame.payload.substr(wire::kRequestHeaderBytes));
      if (!list) return false;
      const ListOptions options{.prefix = list->prefix,
                                .with_values = list->with_values,
                                .only_counts = list->only_counts,
                                .page_bytes = std::min(list->page_bytes, kLargestPageBytes),
                                .page_entries = list->page_entries,
                                .deadline = deadline};
      start(header.request, read, RequestKind::list,
            [&](auto done) { return table.list(list->from, options, std::move(done)); });
      return true;
    }
    case MessageType::changes: {
      auto query = wire::decode_change_query(frame.payload.substr(wire::kRequestHeaderBytes));
      if (!query) return false;
      query->deadline = std::min(deadline, wire::kLongestClientWait);
      query->wait = std::min(query->wait, query->deadline);
      if (!host_.admit_waiting_read()) {
        refuse(header.request, Errc::overloaded);
        return true;
      }
      start(header.request, read, RequestKind::watch,
            [&](auto done) { return table.read_changes(*query, std::move(done)); });
      return true;
    }
    case MessageType::publish:
    case MessageType::subscribe:
    case MessageType::receive:
    case MessageType::unsubscribe:
      return begin_pubsub(frame, header);
    default:
      refuse(header.request, Errc::incompatible);  // a request of a later release
      return true;
  }
}

bool RequestServer::has_room_for_messages() const noexcept { return output_.size() + woken_bytes_ < kMostWokenBytes; }

/// Each counts as a write, because its reply must not be replaced by a refusal.
bool RequestServer::begin_pubsub(Frame frame, const wire::RequestHeader& header) {
  const std::chrono::milliseconds deadline(header.deadline_ms);
  const std::string_view body = frame.payload.substr(wire::kRequestHeaderBytes);
  const auto run = [&](RequestKind kind, auto call) {
    start(header.request, {.bytes = frame.payload.size(), .may_write = true}, kind,
          [&](ServedSubscriptions::ReplyHandler done) {
            call(std::move(done));
            return OperationId{0};
          });
    return true;
  };
  const MessageType type{frame.type};
  if (type == MessageType::publish) {
    auto publication = pubsub::decode_publication(body);
    return publication && publication->message && run(RequestKind::publish, [&](auto done) {
             host_.broker()->publish(*std::move(publication->message), deadline,
                                     [done = std::move(done)](std::error_code error, std::uint64_t receivers) mutable {
                                       done(error, std::to_string(receivers));
                                     });
           });
  }
  auto request = pubsub::decode_subscription(body);
  if (!request) return false;
  const std::uint64_t id = request->id;
  if (type == MessageType::receive)
    return run(RequestKind::receive,
               [&](auto done) { subscriptions_.receive(id, std::move(done), has_room_for_messages()); });
  return run(RequestKind::subscribe, [&](auto done) {
    if (type == MessageType::unsubscribe) {
      subscriptions_.unsubscribe(id);
      return done({}, {});
    }
    if (!host_.admit_memory(ServedSubscriptions::memory_bytes_of(request->topics))) return done(Errc::overloaded, {});
    const auto wake = [this, id, weak = std::weak_ptr(host_.share())] {
      if (const auto host = weak.lock())
        host->post([this, host, id] { subscriptions_.answer(id, has_room_for_messages()); });
    };
    subscriptions_.subscribe(*std::move(request), host_.broker(), deadline, wake, std::move(done));
  });
}

template <typename Start>
void RequestServer::start(std::uint64_t request, OpenRequest open, RequestKind kind, Start start_operation) {
  open.admission = host_.note_begin(kind);
  batch_.back().may_write = open.may_write;
  starting_ = &open;
  starting_request_ = request;
  open.operation = start_operation([this, host = host_.share(), request, kind](std::error_code error, auto result) {
    if (host->runs_here() && starting_ != nullptr && starting_request_ == request)
      return reply(request, *std::exchange(starting_, nullptr), error, std::move(result));
    // One write may wake many reads, and the host counts their replies only on its own thread.
    const std::size_t bytes = waits_for_change(kind) ? value_bytes(result) : 0;
    if (woken_bytes_.fetch_add(bytes) > kMostWokenBytes && bytes > 0 && kind != RequestKind::receive) {
      error = kind == RequestKind::watch ? Errc::unchanged : Errc::overloaded;
      result = decltype(result)();
    }
    host->post([this, host, request, error, bytes, result = std::move(result)]() mutable {
      woken_bytes_ -= bytes;
      answer_later(request, error, std::move(result));
    });
  });
  if (std::exchange(starting_, nullptr) == nullptr) return;
  request_bytes_ += open.bytes;
  if (waits_for_change(kind)) ++waiting_reads_;
  open_.emplace(request, open);
}

template <typename Result>
void RequestServer::answer_later(std::uint64_t request, std::error_code error, Result result) {
  const auto open = open_.find(request);
  if (open == open_.end()) return;
  reply(request, open->second, error, std::move(result));
  forget(open);
  say_goodbye_if_done();
}

void RequestServer::forget(std::map<std::uint64_t, OpenRequest>::iterator at) {
  request_bytes_ -= at->second.bytes;
  if (waits_for_change(at->second.admission.kind)) --waiting_reads_;
  open_.erase(at);
}

void RequestServer::cancel(std::uint64_t request) {
  const auto open = open_.find(request);
  if (open != open_.end() && !is_stopped_) host_.table().cancel(open->second.operation);
}

void RequestServer::stop() {
  for (const auto& [request, open] : open_) {
    if (waits_for_change(open.admission.kind)) cancel(request);
  }
  subscriptions_.clear();
  is_stopped_ = true;
  say_goodbye_if_done();
}

// Replies.

void RequestServer::answer_routes(const wire::RoutesRequest& request) {
  if (greeting_ == 0) greeting_ = request.header.request;
  wire::RoutesReply message{.header = {request.header.request}, .state = wire::ServerState::stopping};
  if (!is_stopped_) {
    const ClusterMapPtr map = host_.map();
    message.state = host_.state();
    // The state belongs to this map only if the node has not changed its cluster meanwhile.
    if (host_.map()->table() != map->table()) message.state = wire::ServerState::no_cluster;
    message.node = host_.node_id();
    message.table = map->table();
    const bool fits = (!request.table || request.table == map->table()) && (!cluster_ || cluster_ == map->table());
    if (fits && message.state <= wire::ServerState::not_ready) {
      cluster_ = map->table();
      message.header.revision = wire::routes_revision(*map);
      if (message.header.revision > request.header.revision) message.routes = wire::routes_in(*map);
    }
  }
  wire::append_client_frame(output_, MessageType::routes_reply, wire::encode(message));
}

void RequestServer::refuse(std::uint64_t request, Errc error) {
  if (has_said_goodbye_) return;
  wire::append_client_frame(output_, MessageType::done_reply,
                            wire::encode(wire::DoneReply{reply_header(request, error)}));
}

void RequestServer::send_elsewhere(std::uint64_t request) {
  const wire::DoneReply message{{.request = request, .code = wire::ReplyHeader::Code::wrong_node}};
  wire::append_client_frame(output_, MessageType::done_reply, wire::encode(message));
}

void RequestServer::say_goodbye_if_done() {
  if (!is_stopped_ || !open_.empty() || std::exchange(has_said_goodbye_, true)) return;
  wire::append_client_frame(output_, MessageType::goodbye, wire::encode(wire::DoneReply{{greeting_}}));
}

wire::ReplyHeader RequestServer::reply_header(std::uint64_t request, std::error_code error) const {
  if (!error) return {.request = request, .revision = revision_};
  // An error of another category, as from a program's own storage, does not tell whether anything was written.
  const int code = error.category() == error_category() ? error.value() : static_cast<int>(Errc::outcome_unknown);
  return {request, wire::ReplyHeader::Code::failed, static_cast<std::uint8_t>(code), revision_};
}

void RequestServer::append_reply(std::uint64_t request, const OpenRequest& open, std::error_code error, Frame frame,
                                 bool is_absent) {
  const bool fits = host_.admit_reply(frame.size(), !open.may_write);
  host_.note_end(open.admission, fits ? error : Errc::overloaded, is_absent);
  fits ? wire::append_client_frame(output_, frame) : refuse(request, Errc::overloaded);
}

void RequestServer::reply(std::uint64_t request, const OpenRequest& open, std::error_code error,
                          const std::optional<Entry>& entry) {
  if (!error && open.known == version_of(entry)) error = Errc::unchanged;
  wire::GetReply message{.header = reply_header(request, error)};
  if (entry && !error) message = {message.header, true, entry->version, entry->ttl, entry->value.view()};
  append_reply(request, open, error, frame_of(MessageType::get_reply, wire::encode_briefly(message)), !entry);
}

void RequestServer::reply(std::uint64_t request, const OpenRequest& open, std::error_code error,
                          const WriteResult& result) {
  const wire::WriteReply message{reply_header(request, error), result};
  append_reply(request, open, error, frame_of(MessageType::write_reply, wire::encode_briefly(message)));
}

void RequestServer::reply(std::uint64_t request, const OpenRequest& open, std::error_code error,
                          TransactionResult result) {
  const wire::TransactReply message{reply_header(request, error), std::move(result)};
  append_reply(request, open, error, frame_of(MessageType::transact_reply, wire::encode_briefly(message)));
}

void RequestServer::reply(std::uint64_t request, const OpenRequest& open, std::error_code error, TablePage page) {
  const wire::ListReply message{reply_header(request, error), {std::move(page.entries), page.next, page.count}};
  append_reply(request, open, error, frame_of(MessageType::list_reply, wire::encode_briefly(message)));
}

void RequestServer::reply(std::uint64_t request, const OpenRequest& open, std::error_code error,
                          const ChangePage& page) {
  const std::string body = wire::encode(page);
  append_reply(
      request, open, error,
      frame_of(MessageType::changes_reply, wire::encode_briefly(wire::BodyReply{reply_header(request, error), body})));
}

void RequestServer::reply(std::uint64_t request, const OpenRequest& open, std::error_code error,
                          const std::string& body) {
  append_reply(
      request, open, error,
      frame_of(MessageType::body_reply, wire::encode_briefly(wire::BodyReply{reply_header(request, error), body})));
}

}  // namespace dht::client
