#include "http/session.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace dhtd::http {
namespace {

using listener::Phase;

/// A long answer is produced in parts of about this size, so that the thread can do other work in between.
constexpr std::size_t kStreamedTogether = 64u * 1024;
/// A request body makes progress each time this many more bytes have arrived.
constexpr std::uint64_t kBodyProgressUnit = 1024;

}  // namespace

HttpSession::HttpSession(const Limits& limits, bool over_loopback)
    : limits_(limits), over_loopback_(over_loopback), parser_(limits), expected_answer_(limits.max_value_bytes) {}

bool HttpSession::wants_input() const noexcept {
  if (closing_ || upgraded_ || waits_for_answer_) return false;
  return limits_.allow_request(in_flight(), output().size() + waiting_bytes_, expected_answer_.bytes());
}

std::size_t HttpSession::take(std::string_view bytes, const std::shared_ptr<ResponseSink>& sink, RequestBatch& batch) {
  const std::size_t given = bytes.size();
  bool goes_on = true;
  while (goes_on && !bytes.empty() && wants_input() && !batch.is_full()) {
    const Parser::ParseResult step = parser_.parse(bytes);
    bytes.remove_prefix(step.consumed);
    // Check this before the body arrives: a slow client must not occupy a connection that is kept for operators and
    // other members.
    if (parser_.has_head() && !sink->admits(parser_.request())) {
      refuse(too_many_connections(), kTryAgainSoon, parser_.request().method == Method::head);
      break;
    }
    if (step.outcome == Parser::Outcome::request) {
      Request& request = parser_.request();
      request.over_loopback = over_loopback_;
      batch.add(request, sink, give_ticket(request));
      goes_on = may_go_on_after(request);
    } else {
      conclude(step.outcome);
    }
  }
  if (!closing_) return given - bytes.size();
  client_has_ended_ = client_has_ended_ && bytes.empty();
  return given;
}

/// Handles every outcome of the parser except a complete request.
void HttpSession::conclude(Parser::Outcome outcome) {
  if (outcome == Parser::Outcome::need_more) send_continue();
  if (outcome == Parser::Outcome::failed) refuse(parser_.failure());
}

RequestTag HttpSession::give_ticket(const Request& request) noexcept {
  const bool is_last = ending_ || !request.keep_alive;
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

void HttpSession::refuse(const HttpFailure& failure, std::string_view extra_headers, bool is_head) {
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
  }
  for (dht::Function<void()>& action : actions)
    action();
}

void HttpSession::stop_taking_requests() {
  stopped_ = true;
  for (PendingAnswer& waiting : waiting_)
    waiting.unwanted = nullptr;
  end_requests({503, "stopped",
                "The request was not carried out: this node is stopping, and a part of the request was missing."});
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
  const bool is_new = next_ticket_ == 0;
  if (!is_new && parser_.phase() == Parser::Phase::between) closing_ = true;
}

void HttpSession::respond(RequestTag tag, const Response& response) {
  if (tag.number == first_unanswered_) {
    DHT_ASSERT(source_ == nullptr);
    const std::size_t before = output_.text().size();
    append_response(output_.text(), response, tag);
    expected_answer_.add_answer(output_.text().size() - before);
    answered();
    return;
  }
  std::string bytes;
  append_response(bytes, response, tag);
  keep_aside(tag, std::move(bytes), nullptr);
}

void HttpSession::respond_written(RequestTag tag, std::string written) {
  keep_aside(tag, std::move(written), nullptr);
  release_ready();
}

void HttpSession::stream(RequestTag tag, ContentType type, BodyPiece first, std::unique_ptr<BodySource> source,
                         const std::shared_ptr<ResponseSink>& sink) {
  if (tag.http_1_0) {  // an HTTP/1.0 body ends when the connection ends
    closing_ = true;
    body_ends_with_connection_ = true;
    tag.close = true;
  }
  std::string bytes;
  append_stream_head(bytes, type, tag);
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
  ++first_unanswered_;
  waits_for_answer_ = false;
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
    ++first_unanswered_;
    waits_for_answer_ = false;
  }
  if (in_flight() == 0) send_continue();
}

void HttpSession::upgrade(RequestTag tag) {
  DHT_ASSERT(tag.number + 1 == next_ticket_);
  upgraded_ = true;
  keep_aside(tag, {}, nullptr);
  release_ready();
}

void HttpSession::send_piece(RequestTag tag, BodyPiece piece, const std::shared_ptr<ResponseSink>& sink) {
  DHT_ASSERT(source_ != nullptr && piece_pending_ && tag.number == source_ticket_.number);
  piece_pending_ = false;
  append_stream_piece(output_.text(), piece.bytes, source_ticket_);
  if (piece.failure) {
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
  pump(sink);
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
