#include "client_server/request_server.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace dht::client {
namespace {

using request::Label;
using wire::MessageType;

/// Further reads that wake at the same moment are refused, and their client sends them again.
constexpr std::size_t kMostWokenBytes = std::size_t{8} << 20;

/// How many bytes the result has more than an empty one.
template <typename Kind>
std::size_t extra_bytes(const typename Kind::Result& result) {
  wire::EncodedSize full;
  wire::EncodedSize empty;
  Kind::put_result(full, result);
  Kind::put_result(empty, {});
  return full.size() - empty.size();
}

OperationId start_on(RequestHost& host, auto& kind, std::chrono::milliseconds deadline, auto done) {
  return kind.start(host.table(), deadline, std::move(done));
}

OperationId start_on(RequestHost& host, request::FindOutcome& question, std::chrono::milliseconds deadline, auto done) {
  if (auto* const finder = host.outcome_finder(question.key))
    return finder->find_outcome(question, deadline, std::move(done));
  done(Errc::access_denied, request::Outcome{});
  return 0;
}

bool waits_for_change(Label label) { return label == Label::wait || label == Label::watch || label == Label::receive; }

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
      if (open != open_.end() && open->second.admission.label != Label::wait) cancel(header->request);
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
  const MessageType type{frame.type};
  if (type >= MessageType::publish && type <= MessageType::unsubscribe) return begin_pubsub(frame, header);
  bool is_sound = true;
  const bool is_known = request::ClientKinds::find(type, [&]<typename Kind>(std::type_identity<Kind>) {
    auto decoded = request::decode_request<Kind>(frame.payload);
    is_sound = decoded.has_value();
    if (is_sound) begin(header, decoded->body, frame.payload.size());
  });
  if (!is_known) refuse(header.request, Errc::incompatible);  // a request of a later release
  return is_sound;
}

template <typename Kind>
void RequestServer::begin(const wire::RequestHeader& header, Kind& kind, std::size_t bytes) {
  OpenRequest open{.bytes = bytes};
  request::Facts facts = kind.facts();
  const bool may_wait = facts.waits_for_change && host_.admit_waiting_read();
  if constexpr (std::is_same_v<Kind, request::Get>) {
    // A read that may not wait is answered at once, so its client polls.
    open.known = may_wait ? kind.changed_from : std::exchange(kind.changed_from, std::nullopt);
    facts = kind.facts();
  }
  if constexpr (std::is_same_v<Kind, request::Transact>) {
    const auto restores = [](const TransactionStep& step) {
      return step.action == TransactionStep::Action::edit && base::is_restoration(step.value);
    };
    if (std::ranges::any_of(kind.steps(), restores)) return refuse(header.request, Errc::invalid_argument);
    // The client chooses the priority, so a claim could keep all writers from its keys.
    if (kind.extras.claim != 0 && !host_.may_write(facts.key)) kind.extras = {};
    // Such reads must not fill the connection, because they may wait for a commit that comes behind them.
    open.is_waiting_read = kind.extras.claim != 0 && facts.effect != request::Effect::writes;
    if (open.is_waiting_read && !host_.admit_waiting_read()) return refuse(header.request, Errc::overloaded);
  }
  if (facts.waits_for_change && !may_wait) return refuse(header.request, Errc::overloaded);
  open.may_write = facts.effect == request::Effect::writes;
  std::chrono::milliseconds deadline(header.deadline_ms);
  if (may_wait) deadline = std::min(deadline, wire::kLongestClientWait);
  start<Kind>(header.request, std::move(open), facts.label, facts.key,
              [&](auto done) { return start_on(host_, kind, deadline, std::move(done)); });
}

bool RequestServer::has_room_for_messages() const noexcept { return output_.size() + woken_bytes_ < kMostWokenBytes; }

/// Each counts as a write, because its reply must not be replaced by a refusal.
bool RequestServer::begin_pubsub(Frame frame, const wire::RequestHeader& header) {
  const std::chrono::milliseconds deadline(header.deadline_ms);
  const std::string_view body = frame.payload.substr(wire::kRequestHeaderBytes);
  const auto run = [&](Label label, auto call) {
    start<request::BrokerCall>(header.request, {.bytes = frame.payload.size(), .may_write = true}, label, {},
                               [&](ServedSubscriptions::ReplyHandler done) {
                                 call(std::move(done));
                                 return OperationId{0};
                               });
    return true;
  };
  const MessageType type{frame.type};
  if (type == MessageType::publish) {
    auto publication = pubsub::decode_publication(body);
    return publication && publication->message && run(Label::publish, [&](auto done) {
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
    return run(Label::receive,
               [&](auto done) { subscriptions_.receive(id, std::move(done), has_room_for_messages()); });
  return run(Label::subscribe, [&](auto done) {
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

template <typename Kind, typename Start>
void RequestServer::start(std::uint64_t request, OpenRequest open, Label label, std::string_view key,
                          Start start_operation) {
  open.admission = host_.note_begin(label);
  open.is_waiting_read = open.is_waiting_read || waits_for_change(label);
  const bool may_wake = open.is_waiting_read;
  batch_.back().may_write = open.may_write;
  starting_ = &open;
  starting_request_ = request;
  open.operation =
      start_operation([this, host = host_.share(), request, label, may_wake](std::error_code error, auto result) {
        if (host->runs_here() && starting_ != nullptr && starting_request_ == request)
          return reply<Kind>(request, *std::exchange(starting_, nullptr), error, std::move(result));
        // One write may wake many reads, and the host counts their replies only on its own thread.
        const std::size_t bytes = may_wake && !error ? extra_bytes<Kind>(result) : 0;
        if (woken_bytes_.fetch_add(bytes) > kMostWokenBytes && bytes > 0 && label != Label::receive) {
          error = label == Label::watch ? Errc::unchanged : Errc::overloaded;
          result = decltype(result)();
        }
        host->post([this, host, request, error, bytes, result = std::move(result)]() mutable {
          woken_bytes_ -= bytes;
          const auto waiting = open_.find(request);
          if (waiting == open_.end()) return;
          reply<Kind>(request, waiting->second, error, std::move(result));
          forget(waiting);
          say_goodbye_if_done();
        });
      });
  const bool is_open = std::exchange(starting_, nullptr) != nullptr;
  if (!key.empty()) host_.note_started(is_open ? &open.admission : nullptr, key);
  if (!is_open) return;
  request_bytes_ += open.bytes;
  if (may_wake) ++waiting_reads_;
  open_.emplace(request, std::move(open));
}

void RequestServer::forget(std::map<std::uint64_t, OpenRequest>::iterator at) {
  request_bytes_ -= at->second.bytes;
  if (at->second.is_waiting_read) --waiting_reads_;
  open_.erase(at);
}

void RequestServer::cancel(std::uint64_t request) {
  const auto open = open_.find(request);
  if (open != open_.end() && !is_stopped_) host_.table().cancel(open->second.operation);
}

void RequestServer::stop() {
  for (const auto& [request, open] : open_) {
    if (waits_for_change(open.admission.label)) cancel(request);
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
  wire::append_client_frame(output_, MessageType::done_reply, wire::encode(reply_header(request, error)));
}

void RequestServer::send_elsewhere(std::uint64_t request) {
  const wire::ReplyHeader message{.request = request, .code = wire::ReplyHeader::Code::wrong_node};
  wire::append_client_frame(output_, MessageType::done_reply, wire::encode(message));
}

void RequestServer::say_goodbye_if_done() {
  if (!is_stopped_ || !open_.empty() || std::exchange(has_said_goodbye_, true)) return;
  wire::append_client_frame(output_, MessageType::goodbye, wire::encode(wire::ReplyHeader{greeting_}));
}

wire::ReplyHeader RequestServer::reply_header(std::uint64_t request, std::error_code error) const {
  if (!error) return {.request = request, .revision = revision_};
  // An error of another category, as from a program's own storage, does not tell whether anything was written.
  const int code = error.category() == error_category() ? error.value() : static_cast<int>(Errc::outcome_unknown);
  return {request, wire::ReplyHeader::Code::failed, static_cast<std::uint8_t>(code), revision_};
}

template <typename Kind>
void RequestServer::reply(std::uint64_t request, const OpenRequest& open, std::error_code error,
                          typename Kind::Result result) {
  bool is_absent = false;
  if constexpr (std::is_same_v<Kind, request::Get>) {
    is_absent = !result;
    if (!error && open.known == version_of(result)) error = Errc::unchanged;
    if (error) result.reset();
  }
  const wire::EncodedMessage reply = request::encode_reply<Kind>(reply_header(request, error), result);
  const std::string_view payload = reply.bytes();
  const bool fits = host_.admit_reply(payload.size(), !open.may_write);
  host_.note_end(open.admission, fits ? error : Errc::overloaded, is_absent);
  fits ? wire::append_client_frame(output_, Kind::kTraits.reply_type, payload) : refuse(request, Errc::overloaded);
}

}  // namespace dht::client
