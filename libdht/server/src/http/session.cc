#include "http/session.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <dht/units.h>

#include "base/assert.h"
#include "http/target.h"

namespace dhtd::http {
namespace {

using listener::Phase;

/// A long answer is produced in parts of about this size, so that the thread can do other work in between.
constexpr std::size_t kStreamedTogether = 64u * 1024;
/// A request body makes progress each time this many more bytes have arrived.
constexpr std::uint64_t kBodyProgressUnit = 1024;

/// The longest head of a client that is not authenticated yet.
constexpr std::size_t kMostUnauthenticatedHeadBytes = 32u * 1024;

/// Enough for the shown part of a key, even if all its bytes are percent-encoded.
constexpr std::size_t kKeptPathBytes = 4 * access::kShownKeyBytes;

access::Database database_of(const Request& request) {
  if (request.query.empty() || !request.path.starts_with("/kv/")) return {};
  const auto number = dht::parse_count(query_value(request.query, "db").value_or("")).value_or(0);
  return access::Database(number < access::Database::kCount ? static_cast<unsigned>(number) : 0);
}

activity::ShownKey key_at(std::string_view path, access::Database database) {
  if (!is_entry_path(path)) return {};
  if (path.size() >= kKeptPathBytes) {
    path = path.substr(0, kKeptPathBytes);
    path = path.substr(0, path.find('%', kKeptPathBytes - 2));
  }
  std::string space;
  return activity::ShownKey::of(database.prefix().append(percent_decode(path.substr(4), space).value_or("")));
}

metrics::RequestResult result_of(unsigned status) noexcept {
  using enum metrics::RequestResult;
  if (status < 400) return ok;
  if (status == 404) return not_found;
  if (status == 401 || status == 403) return denied;
  if (status == 500 || status == 503) return unavailable;
  if (status == 504) return outcome_unknown;
  return status == 507 ? full : rejected;
}

}  // namespace

HttpSession::HttpSession(const Limits& limits, access::Login& login, activity::Client& client,
                         listener::MemoryShare& memory, metrics::RequestMeter& meter, DateLine& date)
    : limits_(limits),
      authorization_(login),
      client_(client),
      memory_(memory),
      meter_(meter),
      date_(date),
      parser_(limits),
      expected_answer_(limits.max_value_bytes) {}

bool HttpSession::wants_input() const noexcept {
  if (closing_ || upgraded_ || waits_for_answer_ || !deferred_.empty()) return false;
  if ((in_flight() != 0 || !output().empty()) && !memory_.is_fair(held_bytes())) return false;
  return limits_.allow_request(in_flight(), output().size() + waiting_bytes_, expected_answer_.bytes(), grouped_);
}

std::size_t HttpSession::take(std::string_view bytes, const std::shared_ptr<ResponseSink>& sink, RequestBatch& batch) {
  const std::size_t given = bytes.size();
  bool goes_on = true;
  while (goes_on && !bytes.empty() && wants_input() && !batch.is_full()) {
    const Parser::ParseResult step = parser_.parse(bytes);
    bytes.remove_prefix(step.consumed);
    if (parser_.has_head()) {
      if (has_last_input_ && bytes.empty()) ending_ = true;
      goes_on = take_head(step.outcome == Parser::Outcome::request, sink, batch);
    } else {
      conclude(step.outcome);
    }
  }
  if (!closing_) return given - bytes.size();
  client_has_ended_ = client_has_ended_ && bytes.empty();
  return given;
}

/// Refuses the request, waits for its body, or adds it to the batch. Returns false if the batch must be handled before
/// the next request is parsed.
bool HttpSession::take_head(bool is_complete, const std::shared_ptr<ResponseSink>& sink, RequestBatch& batch) {
  Request& request = parser_.request();
  authorization_.authenticate(request);
  client_.use(*request.account);
  const RequestKind kind = batch.handler().classify(request);
  request.route = kind.route;
  request.write_queue = &writes_;
  const auto refuse_with = [&](const HttpFailure& failure) {
    refuse(failure, kTryAgainSoon, request.method == Method::head, kind.operation);
    return false;
  };
  const bool is_authenticated = request.account->is_authenticated();
  // Check this before the body arrives: a slow client must not occupy a connection that is kept for operators and
  // other members.
  if (is_authenticated && kind.is_for_clients && !sink->admit_client()) return refuse_with(too_many_connections());
  if (!is_complete && is_authenticated && !kind.is_denied) {
    if (incomplete_bytes() > std::max(admitted_bytes_, listener::kSmallRequestBytes) && !memory_.try_hold(held_bytes()))
      return refuse_with(no_request_memory());
    admitted_bytes_ = incomplete_bytes();
    parser_.reserve_body();
    send_continue();
    return true;
  }
  if (!is_complete) parser_.finish_without_body();
  if (!is_authenticated && !kind.is_upgrade) ending_ = true;
  admitted_bytes_ = 0;
  const RequestTag tag = give_ticket(request, kind);
  if (in_flight() == 1) conflicts_ = {};
  open_.back().may_wait = conflicts_.add(kind.read_write_set);
  if (open_.back().is_refusable && !memory_.may_begin_read()) {
    refuse_read(tag);
  } else {
    batch.add(request, sink, tag);
  }
  return may_go_on_after(request);
}

bool HttpSession::must_wait(RequestTag tag) const noexcept {
  const auto index = static_cast<std::size_t>(tag.number - first_unanswered_);
  if (!open_[index].may_wait) return false;
  const ReadWriteSet keys = open_[index].read_write_set;
  for (std::size_t earlier = 0; earlier < index; ++earlier) {
    if (!open_[earlier].is_done && keys.must_follow(open_[earlier].read_write_set)) return true;
  }
  return false;
}

bool HttpSession::defer_behind_others(RequestTag tag, const Request& request) {
  if (!released_.empty() && released_.front().tag.number == tag.number) return false;
  if (deferred_.empty() && !must_wait(tag)) return false;
  deferred_.emplace_back(tag, request);
  return true;
}

bool HttpSession::release_deferred(const std::shared_ptr<ResponseSink>& sink, RequestBatch& batch) {
  if (deferred_.empty() || must_wait(deferred_.front().tag)) return false;
  released_.clear();
  released_.splice(released_.end(), deferred_, deferred_.begin());
  batch.add(released_.front().kept.get(), sink, released_.front().tag);
  return true;
}

void HttpSession::refuse_deferred(const HttpFailure& failure) {
  for (const DeferredRequest& request : std::exchange(deferred_, {}))
    respond(request.tag, {failure.status, ContentType::json, 0, kTryAgainSoon, to_json(failure)});
}

/// Handles the outcomes of the parser without a complete head.
void HttpSession::conclude(Parser::Outcome outcome) {
  if (outcome == Parser::Outcome::failed) return refuse(parser_.failure());
  if (incomplete_bytes() <= kMostUnauthenticatedHeadBytes || authorization_.is_authenticated()) return;
  refuse({431, "header_too_large",
          "The head of a connection's first request has at most 32 KiB. For a longer key, first send another request "
          "with the token, or use POST /batch."});
}

RequestTag HttpSession::give_ticket(const Request& request, const RequestKind& kind) {
  open_.push_back({.ticket = meter_.begin(kind.operation),
                   .bytes = listener::kBytesPerRequest + request.path.size() + request.body.size(),
                   .is_refusable = kind.is_for_clients && request.method == Method::get,
                   .read_write_set = kind.read_write_set});
  open_bytes_ += open_.back().bytes;
  last_operation_ = kind.operation;
  client_.count_request(meter_.label_of(kind.operation).name);
  // The last request discards the input behind it, but after an upgrade that input belongs to the next protocol.
  const bool is_last = (ending_ && (is_finishing_ || !kind.is_upgrade)) || !request.keep_alive;
  const RequestTag tag{next_ticket_++, request.method == Method::head, request.http_1_0, is_last};
  closing_ = closing_ || tag.close;
  client_has_ended_ = request.is_last;
  waits_for_answer_ = request.http_1_0;
  return tag;
}

/// True if the next request may be parsed before `request` is handled.
bool HttpSession::may_go_on_after(const Request& request) const noexcept {
  return parser_.is_in_place() && !request.field(Field::upgrade);
}

void HttpSession::refuse(const HttpFailure& failure, std::string_view extra_headers, bool is_head,
                         std::size_t operation) {
  if (parser_.phase() == Parser::Phase::body && !parser_.failed()) parser_.finish_without_body();
  open_.push_back({.ticket = meter_.begin(operation)});
  const RequestTag tag{next_ticket_++, is_head, false, true};
  closing_ = true;
  const std::string body = to_json(failure);
  respond(tag, {failure.status, ContentType::json, 0, extra_headers, body});
}

void HttpSession::end_of_input() {
  end_requests({400, "bad_request", "The connection ended before the request was complete."});
  end_waiting_requests();
}

void HttpSession::end_waiting_requests() {
  std::vector<dht::Function<void()>> actions;  // an action may answer its request, which changes `waiting_`
  for (PendingAnswer& waiting : waiting_) {
    if (waiting.unwanted) actions.push_back(std::exchange(waiting.unwanted, nullptr));
    if (waiting.source) waiting.source->cancel();
  }
  if (source_ && !stopped_) source_->cancel();
  for (dht::Function<void()>& action : actions)
    action();
}

bool HttpSession::has_waiting_request() const noexcept {
  return (source_ && source_->is_endless()) || std::ranges::any_of(waiting_, [](const PendingAnswer& waiting) {
           return static_cast<bool>(waiting.unwanted);
         });
}

void HttpSession::stop_taking_requests() {
  stopped_ = true;
  for (PendingAnswer& waiting : waiting_)
    waiting.unwanted = nullptr;
  writes_.refuse_waiting(dht::Errc::stopped);
  refuse_deferred({503, "stopped", "The request was not carried out: this node is stopping."});
  end_requests({503, "stopped",
                "The request was not carried out: this node is stopping, and a part of the request was missing."});
}

void HttpSession::end_after_stall() {
  writes_.refuse_waiting(dht::Errc::not_applied);
  refuse_deferred({503, "not_applied",
                   "The request was not applied: this node stood still while the request waited for an earlier one. "
                   "Send it again on a new connection."});
  end_requests({503, "not_applied",
                "The request was not applied: this node stood still while a part of the request was missing. Send the "
                "request again on a new connection."});
}

void HttpSession::end_requests(const HttpFailure& incomplete_request_error) {
  if (closing_ || upgraded_) return;
  if (parser_.phase() == Parser::Phase::between) {
    closing_ = true;
  } else {
    refuse(incomplete_request_error);
  }
}

void HttpSession::time_out() {
  if (!closing_) refuse({408, "too_slow", "The request did not arrive in time."});
}

void HttpSession::finish() noexcept {
  ending_ = true;
  is_finishing_ = true;
  const bool is_new = next_ticket_ == 0;
  if (!is_new && parser_.phase() == Parser::Phase::between) closing_ = true;
}

/// Notes the status of an answer. If there is no memory for the answer, answers with a 503 and returns false.
bool HttpSession::accept_answer(RequestTag tag, unsigned status, std::size_t bytes) {
  OpenRequest& request = open_[tag.number - first_unanswered_];
  request.status = status;
  writes_.note_answer(tag.number);
  if ((status == 503 || status == 504) && !deferred_.empty()) writes_.note_failure();
  if (!request.is_refusable || memory_.try_add(bytes)) return true;
  refuse_read(tag);
  expected_answer_.add_answer(bytes);
  return false;
}

void HttpSession::refuse_read(RequestTag tag) {
  respond(tag, {503, ContentType::json, 0, kTryAgainSoon, to_json(no_request_memory())});
}

void HttpSession::watch_time(RequestTag tag, const Request& request) {
  const access::Database database = database_of(request);
  const std::string from_query = request.path == "/kv/" ? path_of_key_in(request.query) : std::string();
  const std::string_view path = from_query.empty() ? request.path : from_query;
  if (tag.number < first_unanswered_)
    return meter_.time_last(client_, dht::base::DelayCause::work, [&] { return key_at(path, database); });
  OpenRequest& open = open_[tag.number - first_unanswered_];
  open.path = {path, kKeptPathBytes};
  open.database = database;
}

/// Later requests already wait for a write without a single key.
void HttpSession::note_if_writing(RequestTag tag) noexcept {
  OpenRequest& open = open_[tag.number - first_unanswered_];
  if (!open.read_write_set.writes || open.read_write_set.key_hash == 0 || open.is_done) return;
  open.read_write_set.is_ordered = writes_.note_unanswered(tag.number);
  open.is_grouped = writes_.joins_group();
  if (!open.is_grouped) return;
  constexpr std::size_t kSaved = listener::kBytesPerRequest - listener::kBytesPerGroupedRequest;
  ++grouped_;
  open.bytes -= kSaved;
  open_bytes_ -= kSaved;
}

void HttpSession::close_oldest_request() {
  meter_.end(open_.front().ticket, result_of(open_.front().status));
  if (const OpenRequest& open = open_.front(); open.path)
    meter_.time_last(client_, dht::base::DelayCause::queue, [&] { return key_at(open.path.view(), open.database); });
  open_bytes_ -= open_.front().bytes;
  if (open_.front().is_grouped) --grouped_;
  open_.pop_front();
  ++first_unanswered_;
  waits_for_answer_ = false;
}

void HttpSession::respond(RequestTag tag, const Response& response) {
  if (!accept_answer(tag, response.status, response.body.size())) return;
  if (tag.number == first_unanswered_) {
    DHT_ASSERT(source_ == nullptr);
    const std::size_t before = output_.text().size();
    append_response(output_.text(), response, tag, date_.current());
    expected_answer_.add_answer(output_.text().size() - before);
    answered();
    return;
  }
  std::string bytes;
  append_response(bytes, response, tag, date_.current());
  keep_aside(tag, std::move(bytes), nullptr);
}

void HttpSession::respond_written(RequestTag tag, std::string written) {
  if (!accept_answer(tag, status_in(written), written.size())) return;
  date_.fill_in(written);
  if (tag.number != first_unanswered_) return keep_aside(tag, std::move(written), nullptr);
  DHT_ASSERT(source_ == nullptr);
  output_.text().append(written);
  expected_answer_.add_answer(written.size());
  answered();
}

void HttpSession::stream(RequestTag tag, ContentType type, BodyPiece first, std::unique_ptr<BodySource> source,
                         const std::shared_ptr<ResponseSink>& sink) {
  if (!accept_answer(tag, 200, first.bytes.size())) return;
  if (is_finishing_) source->cancel();
  if (tag.http_1_0) {  // an HTTP/1.0 body ends when the connection ends
    closing_ = true;
    body_ends_with_connection_ = true;
    tag.close = true;
  }
  std::string bytes;
  append_stream_head(bytes, type, tag, date_.current());
  append_stream_piece(bytes, first.bytes, tag);
  const bool complete = first.last || tag.head;
  if (complete) append_stream_end(bytes, tag);
  keep_aside(tag, std::move(bytes), complete ? nullptr : std::move(source));
  release_ready();
  pump(sink);
}

HttpSession::PendingAnswer& HttpSession::waiting_for(RequestTag tag) {
  DHT_ASSERT(tag.number >= first_unanswered_ && tag.number < next_ticket_);
  const auto index = static_cast<std::size_t>(tag.number - first_unanswered_);
  if (waiting_.size() <= index) waiting_.resize(index + 1);
  return waiting_[index];
}

void HttpSession::keep_aside(RequestTag tag, std::string bytes, std::unique_ptr<BodySource> source) {
  PendingAnswer& waiting = waiting_for(tag);
  DHT_ASSERT(!waiting.ready);
  open_[tag.number - first_unanswered_].is_done = source == nullptr;
  waiting.ready = true;
  waiting.unwanted = nullptr;
  waiting.tag = tag;
  waiting.bytes = std::move(bytes);
  waiting_bytes_ += waiting.bytes.size();
  expected_answer_.add_answer(waiting.bytes.size());
  waiting.source = std::move(source);
}

/// Call this when the output contains the whole answer to the oldest unanswered request.
void HttpSession::answered() {
  close_oldest_request();
  if (waiting_.empty()) {
    if (in_flight() == 0) send_continue();
    return;
  }
  waiting_.pop_front();
  release_ready();
}

/// Appends waiting answers to the output, up to the first answer that is missing or incomplete.
void HttpSession::release_ready() {
  while (source_ == nullptr && !waiting_.empty() && waiting_.front().ready) {
    PendingAnswer& front = waiting_.front();
    output_.text().append(front.bytes);
    waiting_bytes_ -= front.bytes.size();
    if (front.source != nullptr) {
      source_ = std::move(front.source);
      source_ticket_ = front.tag;
      std::string().swap(front.bytes);
      return;
    }
    waiting_.pop_front();
    close_oldest_request();
  }
  if (in_flight() == 0) send_continue();
}

void HttpSession::upgrade(RequestTag tag, std::string_view answer) {
  DHT_ASSERT(tag.number + 1 == next_ticket_);
  upgraded_ = true;
  keep_aside(tag, std::string(answer), nullptr);
  release_ready();
}

void HttpSession::send_piece(RequestTag tag, BodyPiece piece, const std::shared_ptr<ResponseSink>& sink) {
  DHT_ASSERT(source_ != nullptr && piece_pending_ && tag.number == source_ticket_.number);
  piece_pending_ = false;
  append_stream_piece(output_.text(), piece.bytes, source_ticket_);
  if (piece.failure) {
    meter_.end(open_.front().ticket, result_of(piece.failure->status));
    broken_ = true;
    closing_ = true;
    return;
  }
  source_finished_ = piece.last;
  pump(sink);
}

/// Asks the source for pieces until enough output waits for the client. This is a loop, because the source may deliver
/// a piece inside `next`.
void HttpSession::pump(const std::shared_ptr<ResponseSink>& sink) {
  if (pumping_) return;
  pumping_ = true;
  while (source_ != nullptr && !broken()) {
    if (source_finished_) {
      end_stream();
      continue;
    }
    if (!output().empty() && !memory_.is_fair(held_bytes())) break;
    if (piece_pending_ || output().size() >= std::min(limits_.max_output_bytes, kStreamedTogether)) break;
    piece_pending_ = true;
    source_->next([sink, tag = source_ticket_](BodyPiece piece) { sink->send_piece(tag, std::move(piece)); });
  }
  pumping_ = false;
}

void HttpSession::end_stream() {
  append_stream_end(output_.text(), source_ticket_);
  source_ = nullptr;
  source_finished_ = false;
  answered();
}

/// Sends "100 Continue" if the client waits for it and all earlier requests are answered.
void HttpSession::send_continue() {
  if (closing_ || in_flight() != 0 || !parser_.awaits_continue()) return;
  output_.text().append("HTTP/1.1 100 Continue\r\n\r\n");
  parser_.continue_sent();
}

void HttpSession::output_written(std::size_t bytes, const std::shared_ptr<ResponseSink>& sink) {
  output_.drop_sent(bytes);
  if (is_streaming()) pump(sink);
}

Phase HttpSession::phase() const noexcept {
  if (!output().empty()) return Phase::writing;
  if (in_flight() != 0) return Phase::answering;
  switch (parser_.phase()) {
    case Parser::Phase::between:
      return Phase::idle;
    case Parser::Phase::head:
      return Phase::head;
    case Parser::Phase::body:
      return Phase::body;
  }
  return Phase::idle;
}

std::uint64_t HttpSession::progress() const noexcept {
  switch (phase()) {
    case Phase::writing:
      return output_.total_sent();
    case Phase::body:
      return parser_.body_progress() / kBodyProgressUnit;
    default:
      return next_ticket_;  // only a complete request counts as progress
  }
}

}  // namespace dhtd::http
