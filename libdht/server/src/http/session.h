// HttpSession: the HTTP side of one connection, without the socket. It parses requests and adds them to a batch. The
// handlers may answer in any order; the session sends the answers in the order of the requests.
//
// A request that must follow an unanswered one (read_write_set.h) is deferred until that one is answered, and so are
// the later requests of its batch. No input is taken meanwhile. Writes to different entries keep their order in a
// WriteQueue.
//
// The answer to the oldest unanswered request is written directly into the output. Answers to later requests wait for
// their turn. The owner sends the output to the client, many answers in one write.
//
// Backpressure: `take` takes nothing while too many requests are unanswered, or too many bytes of answers wait. The
// missing answers will need memory, too. So the session estimates the size of an answer, and takes only as many
// requests as fit into `max_expected_bytes`, but always at least one. A connection beyond its fair
// share of memory has only one request at a time. Its large bodies and large reads get a 503.
//
// A client that is not authenticated gets one answer, and then the connection ends. No body is collected for it.
//
// Pure logic: no sockets, no clock. Thread rule: used from one thread only. The owner passes on answers from other
// threads: see http_protocol.cc.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/function.h>

#include "base/ring_queue.h"
#include "http/authorization.h"
#include "http/date_line.h"
#include "http/kept_request.h"
#include "http/limits.h"
#include "http/parser.h"
#include "http/request_batch.h"
#include "http/responder.h"
#include "http/response.h"
#include "http/write_queue.h"
#include "listener/answer_size.h"
#include "listener/output_buffer.h"
#include "listener/protocol.h"

namespace dhtd::http {

class HttpSession {
 public:
  /// The arguments must exist as long as the session is used.
  HttpSession(const Limits& limits, access::Login& login, activity::Client& client, listener::MemoryShare& memory,
              metrics::RequestMeter& meter, DateLine& date);

  /// Parses requests from `bytes` and adds them to `batch`. Returns the number of bytes taken. The caller passes the
  /// rest again once the batch is handled and `wants_input()` is true. The caller must handle the batch before it
  /// passes other bytes to this session. `sink` must pass the answers on to this session.
  std::size_t take(std::string_view bytes, const std::shared_ptr<ResponseSink>& sink, RequestBatch& batch);
  /// See ResponseSink::defer.
  bool defer(RequestTag tag, const Request& request) {
    return (tag.number != first_unanswered_ || !deferred_.empty()) && defer_behind_others(tag, request);
  }
  /// Adds the first deferred request to `batch` if its turn has come. The caller must then handle the batch at once.
  bool release_deferred(const std::shared_ptr<ResponseSink>& sink, RequestBatch& batch);
  bool has_deferred() const noexcept { return !deferred_.empty(); }
  /// Call this when the client has closed its side. Requests under way are still answered. An incomplete request gets
  /// an error.
  void end_of_input();
  /// Answers with an error and ends the connection. Call this when the client is too slow.
  void time_out();
  /// Makes the next request the last one. The answer to that request says `Connection: close`.
  void announce_end() noexcept { ending_ = true; }
  /// Like `announce_end`, but for the request with which the waiting input ends.
  void announce_last_input() noexcept { has_last_input_ = true; }
  /// Ends the connection once all requests under way are answered, including a request that has arrived only in part. A
  /// client that has sent no request yet may still send one.
  void finish() noexcept;
  /// Takes no more requests, because their handler will be destroyed. An incomplete request gets a 503. A long answer
  /// is cut off. All other answers are still sent.
  void stop_taking_requests();
  /// Takes no more requests. An incomplete request gets a 503. Waiting reads and watches go on until their own end.
  void end_after_stall();
  /// Call this when the connection is closed. The writes that have not begun are dropped.
  void drop_waiting_writes() { writes_.refuse_waiting(dht::Errc::cancelled); }

  // Call these to answer requests, in any order.
  void respond(RequestTag tag, const Response& response);
  /// Answers with text that `append_response` has already written, with `DateLine::placeholder`.
  void respond_written(RequestTag tag, std::string written);
  void stream(RequestTag tag, ContentType type, BodyPiece first, std::unique_ptr<BodySource> source,
              const std::shared_ptr<ResponseSink>& sink);
  void send_piece(RequestTag tag, BodyPiece piece, const std::shared_ptr<ResponseSink>& sink);
  void upgrade(RequestTag tag, std::string_view answer);

  /// Call this when the handler has returned. Only a request that is not answered yet needs a copy of its key.
  void on_handled(RequestTag tag, const Request& request) {
    if (tag.number >= first_unanswered_ || client_.is_worth_timing()) watch_time(tag, request);
    if (tag.number >= first_unanswered_) note_if_writing(tag);
  }
  /// See Responder::when_unwanted.
  void when_unwanted(RequestTag tag, dht::Function<void()> action) { waiting_for(tag).unwanted = std::move(action); }
  /// Tells the handlers of waiting requests that the connection ends.
  void end_waiting_requests();
  bool has_waiting_request() const noexcept;

  /// See Parser::release_request.
  void release_handled_request() noexcept {
    parser_.release_request();
    released_.clear();
  }
  /// See ProtocolSession.
  std::size_t incomplete_bytes() const noexcept { return parser_.incomplete_bytes(); }
  std::size_t held_bytes() const noexcept {
    return open_bytes_ + waiting_bytes_ + output().size() + incomplete_bytes();
  }

  // Output.
  std::string_view output() const noexcept { return output_.unsent(); }
  /// True while a long answer is being written.
  bool is_streaming() const noexcept { return source_ != nullptr; }
  /// Call this after the first `bytes` of the output were sent to the client. `sink` is used only if `is_streaming`.
  void output_written(std::size_t bytes, const std::shared_ptr<ResponseSink>& sink);

  bool wants_input() const noexcept;
  /// The parser's error if it has refused the client's bytes; otherwise null.
  const HttpFailure* refusal() const noexcept { return parser_.failed() ? &parser_.failure() : nullptr; }
  /// True if all requests are answered and no more requests are taken. The connection ends once the output is written.
  bool finished() const noexcept { return closing_ && in_flight() == 0; }
  /// True if the client has announced its last request, and has sent nothing after that request.
  bool client_has_ended() const noexcept { return client_has_ended_; }
  /// True if an answer cannot be completed. The connection must end immediately, so that the client does not treat the
  /// answer as complete.
  bool broken() const noexcept { return broken_ || (stopped_ && (source_ != nullptr || upgraded())); }
  /// True if closing the connection now would make an incomplete body look complete to an HTTP/1.0 client.
  bool looks_complete_if_closed() const noexcept {
    return body_ends_with_connection_ && (source_ != nullptr || !output().empty());
  }
  /// True if the connection has changed from HTTP to another protocol. Bytes that `take` has not taken belong to that
  /// protocol.
  bool upgraded() const noexcept { return upgraded_ && in_flight() == 0; }

  std::size_t last_operation() const noexcept { return last_operation_; }
  listener::Phase phase() const noexcept;
  /// A counter that grows when the connection makes progress in its present phase.
  std::uint64_t progress() const noexcept;
  std::size_t in_flight() const noexcept { return static_cast<std::size_t>(next_ticket_ - first_unanswered_); }

 private:
  struct OpenRequest {
    metrics::RequestMeter::Ticket ticket{};
    std::size_t bytes = 0;      ///< for the MemoryShare
    bool is_refusable = false;  ///< a client's read: a 503 may replace its answer
    bool is_done = false;       ///< its whole answer exists, and waits for earlier ones
    unsigned status = 200;
    activity::KeptText path{};  ///< if the request may turn out to be slow
    access::Database database{};
    ReadWriteSet read_write_set{};
    bool may_wait = false;    ///< false if it certainly follows no earlier request
    bool is_grouped = false;  ///< it does not count for `max_in_flight`
  };

  struct DeferredRequest {
    DeferredRequest(RequestTag its_tag, const Request& request) : tag(its_tag), kept(request) {}

    RequestTag tag;
    KeptRequest kept;
  };

  /// An answer that waits until all earlier requests are answered.
  struct PendingAnswer {
    bool ready = false;
    RequestTag tag;
    std::string bytes;
    std::unique_ptr<BodySource> source;  ///< produces the rest of a long answer; null if `bytes` is the whole answer
    dht::Function<void()> unwanted;      ///< called if the connection ends before the answer is ready; may be empty
  };

  /// Takes no more requests. An incomplete request gets this error.
  void end_requests(const HttpFailure& incomplete_request_error);
  bool take_head(bool is_complete, const std::shared_ptr<ResponseSink>& sink, RequestBatch& batch);
  bool must_wait(RequestTag tag) const noexcept;
  bool defer_behind_others(RequestTag tag, const Request& request);
  void refuse_deferred(const HttpFailure& failure);
  RequestTag give_ticket(const Request& request, const RequestKind& kind);
  bool accept_answer(RequestTag tag, unsigned status, std::size_t bytes);
  void refuse_read(RequestTag tag);
  void watch_time(RequestTag tag, const Request& request);
  void note_if_writing(RequestTag tag) noexcept;
  void close_oldest_request();
  bool may_go_on_after(const Request& request) const noexcept;
  void conclude(Parser::Outcome outcome);
  /// Answers with an error and ends the connection. `is_head`: the request is a HEAD, so the answer has no body.
  void refuse(const HttpFailure& failure, std::string_view extra_headers = {}, bool is_head = false,
              std::size_t operation = 0);
  PendingAnswer& waiting_for(RequestTag tag);
  void keep_aside(RequestTag tag, std::string bytes, std::unique_ptr<BodySource> source);
  void answered();
  void release_ready();
  void pump(const std::shared_ptr<ResponseSink>& sink);
  void end_stream();
  void send_continue();

  const Limits& limits_;
  Authorization authorization_;
  activity::Client& client_;
  listener::MemoryShare& memory_;
  metrics::RequestMeter& meter_;
  DateLine& date_;
  Parser parser_;
  WriteQueue writes_{client_};

  std::size_t last_operation_ = 0;
  std::uint64_t next_ticket_ = 0;
  std::uint64_t first_unanswered_ = 0;
  dht::base::RingQueue<OpenRequest> open_;  ///< open_[i] is request number first_unanswered_ + i
  std::size_t open_bytes_ = 0;
  std::size_t grouped_ = 0;   ///< how many of `open_`
  ConflictFilter conflicts_;  ///< of `open_`, and perhaps of answered requests
  std::list<DeferredRequest> deferred_;
  std::list<DeferredRequest> released_;  ///< the request that the batch has got from `deferred_`, if any
  std::size_t admitted_bytes_ = 0;       ///< the memory granted to the incomplete request
  std::deque<PendingAnswer> waiting_;    ///< waiting_[i] is for request number first_unanswered_ + i
  std::size_t waiting_bytes_ = 0;
  listener::AnswerSizeEstimate expected_answer_;

  /// Produces the long answer that is being written: the answer to request number first_unanswered_.
  std::unique_ptr<BodySource> source_;
  RequestTag source_ticket_;
  bool piece_pending_ = false;
  bool source_finished_ = false;
  bool pumping_ = false;  ///< `pump` is running: a nested call must do nothing

  listener::OutputBuffer output_;
  bool waits_for_answer_ = false;  ///< an HTTP/1.0 client waits for its answer: it does not pipeline
  bool is_finishing_ = false;      ///< after `finish`: an endless answer must end at once
  bool has_last_input_ = false;
  bool ending_ = false;                     ///< the next request is the last one
  bool closing_ = false;                    ///< no more requests are taken
  bool stopped_ = false;                    ///< after `stop_taking_requests`: no calls of sources, no upgrades
  bool body_ends_with_connection_ = false;  ///< a long answer to an HTTP/1.0 client has begun
  bool client_has_ended_ = false;
  bool upgraded_ = false;
  bool broken_ = false;
};

}  // namespace dhtd::http
