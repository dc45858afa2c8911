// Responder: answers one request, exactly once. The answer may come after the handler has returned.
//
// Thread rule: use one object from one thread at a time. The object may be moved to another thread and answer there.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include <dht/function.h>

#include "http/body_source.h"
#include "http/failure.h"
#include "http/read_write_set.h"
#include "http/request.h"
#include "http/response.h"

namespace dhtd::http {

/// Takes the answers; see http_protocol.cc. Thread rule: call `upgrade`, `admit_client`, `enter`,
/// `defer`, `on_handled` and `when_unwanted` on the connection's thread. All other methods may be called from any
/// thread.
class ResponseSink {
 public:
  virtual ~ResponseSink() = default;
  virtual void respond(RequestTag tag, const Response& response) = 0;
  /// Begins a long answer. `first` is the beginning of its body, and `source` produces the rest.
  virtual void stream(RequestTag tag, ContentType type, BodyPiece first, std::unique_ptr<BodySource> source) = 0;
  /// Sends the next piece of a long answer. The piece comes from the answer's source.
  virtual void send_piece(RequestTag tag, BodyPiece piece) = 0;
  /// Sends `answer`, after which the connection goes on with another protocol. If `answer` is empty, passes the socket
  /// to the `UpgradeHandler`, which sends the answer. Call this only inside RequestHandler::handle.
  virtual void upgrade(RequestTag tag, std::string_view answer) = 0;
  /// Runs `task` in a later turn of the connection, on its thread, even if the connection is closed by then.
  virtual void post(dht::Function<void()> task) = 0;
  /// See Responder::when_unwanted.
  virtual void when_unwanted(RequestTag /*tag*/, dht::Function<void()> /*action*/) {}
  /// See SessionHost::admit_client.
  virtual bool admit_client() { return true; }
  /// See SessionHost::enter.
  virtual void enter() {}
  /// Returns true if the request must wait for an earlier one. The sink has then taken it.
  virtual bool defer(RequestTag /*tag*/, const Request& /*request*/) { return false; }
  /// Called when the handler of a request has returned.
  virtual void on_handled(RequestTag /*tag*/, const Request& /*request*/) {}
};

class Responder {
 public:
  Responder(std::shared_ptr<ResponseSink> sink, RequestTag tag) noexcept : ticket_(tag), sink_(std::move(sink)) {}
  Responder(Responder&&) noexcept = default;
  Responder& operator=(Responder&&) = delete;
  /// Answers with 503 if the request has no answer yet, so that the client does not wait forever.
  ~Responder() {
    if (sink_) fail_as_dropped();
  }

  void send(const Response& response) { std::exchange(sink_, nullptr)->respond(ticket_, response); }
  void fail(const HttpFailure& failure, std::string_view extra_headers = {}) {
    const std::string body = to_json(failure);
    send({failure.status, ContentType::json, 0, extra_headers, body});
  }
  void stream(ContentType type, BodyPiece first, std::unique_ptr<BodySource> source) {
    std::exchange(sink_, nullptr)->stream(ticket_, type, std::move(first), std::move(source));
  }
  /// Calls `action` if the connection ends before the answer: the client has closed its side, or the server stops. For
  /// requests that wait long. The request must then be answered soon. Call this only inside RequestHandler::handle.
  void when_unwanted(dht::Function<void()> action) { sink_->when_unwanted(ticket_, std::move(action)); }
  void upgrade(std::string_view answer = {}) { std::exchange(sink_, nullptr)->upgrade(ticket_, answer); }
  /// For `ResponseSink::post`. Null after the answer.
  std::shared_ptr<ResponseSink> sink() const noexcept { return sink_; }
  /// The position of the request in its connection.
  std::uint64_t number() const noexcept { return ticket_.number; }
  /// True if the connection ends after this answer.
  bool is_last() const noexcept { return ticket_.close; }

 private:
  /// Not inlined, because each move of a handler also destroys a Responder.
  [[gnu::cold, gnu::noinline]] void fail_as_dropped() noexcept {
    fail({503, "stopped", "The request was dropped because the node is stopping."}, kTryAgainSoon);
  }

  RequestTag ticket_;
  std::shared_ptr<ResponseSink> sink_;  ///< last, so that the compiler sees that a move leaves nothing to destroy
};

/// What a session must know of a request before its body.
struct RequestKind {
  std::size_t operation = 0;     ///< for the RequestMeter; 0 if nothing is known
  bool is_for_clients = true;    ///< false: the request is handled even if there are too many clients
  bool is_denied = false;        ///< the handler will refuse the request, so the body is not needed
  bool is_upgrade = false;       ///< the handler will take the connection over
  const Route* route = nullptr;  ///< returns to the handler as `Request::route`, so that a request is routed once
  ReadWriteSet read_write_set{};
};

/// Handles the requests of all connections. Thread rule: called from many threads at once.
class RequestHandler {
 public:
  virtual ~RequestHandler() = default;
  /// Handles one request. `request` is valid only during the call.
  virtual void handle(const Request& request, Responder responder) = 0;
  /// A hint: `handle` is called for these requests next, in this order.
  virtual void expect(std::span<const Request> /*requests*/) {}
  /// Called before `handle`, as soon as the head has arrived.
  virtual RequestKind classify(const Request& /*request*/) const { return {}; }
};

}  // namespace dhtd::http
