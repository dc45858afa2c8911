#include "http/http_protocol.h"

#include <string>
#include <utility>

#include "http/session.h"

namespace dhtd::http {
namespace {

using listener::SessionEnd;

/// An HttpSession on a connection. Brings the answers of other threads to the connection's thread.
class HostedSession final : public listener::ProtocolSession, public ResponseSink {
 public:
  HostedSession(listener::SessionHost& host, const RequestHandler& handler, const Limits& limits, RequestBatch& batch)
      : host_(host), handler_(handler), batch_(batch), session_(limits, host.is_over_loopback()) {}

  /// If the session does not take all bytes, handles the batch and then offers the rest.
  std::size_t take(std::string_view bytes) override {
    std::string_view rest = bytes;
    while (!rest.empty()) {
      const bool was_empty = batch_.empty();
      const std::size_t taken = session_.take(rest, sink(), batch_);
      rest.remove_prefix(taken);
      if (taken == 0 && was_empty) break;
      if (const HttpFailure* failure = session_.refusal()) host_.log_refusal(failure->message);
      if (!rest.empty()) batch_.handle();
    }
    return bytes.size() - rest.size();
  }
  bool wants_input() const noexcept override { return session_.wants_input(); }
  std::string_view output() const noexcept override { return session_.output(); }
  void output_written(std::size_t bytes) override { session_.output_written(bytes, sink()); }

  void end_of_input() override { session_.end_of_input(); }
  void time_out() override { session_.time_out(); }
  void announce_end() noexcept override { session_.announce_end(); }
  void finish() override {
    session_.finish();
    session_.end_waiting_requests();
  }
  void stop_taking_requests() override { session_.stop_taking_requests(); }
  void on_closed() override { is_closed_ = true; }
  SessionEnd end() const noexcept override {
    if (session_.broken()) return SessionEnd::close;
    if (session_.upgraded()) return SessionEnd::hand_over;
    if (!session_.finished()) return SessionEnd::none;
    return session_.client_has_ended() ? SessionEnd::close : SessionEnd::linger;
  }
  bool looks_complete_if_closed() const noexcept override { return session_.looks_complete_if_closed(); }
  listener::Phase phase() const noexcept override { return session_.phase(); }
  std::uint64_t progress() const noexcept override { return session_.progress(); }

  void respond(RequestTag tag, const Response& response) override {
    if (host_.runs_here()) return deliver_here([&] { session_.respond(tag, response); });
    std::string bytes;
    append_response(bytes, response, tag);
    deliver([this, tag, bytes = std::move(bytes)]() mutable { session_.respond_written(tag, std::move(bytes)); });
  }
  void stream(RequestTag tag, ContentType type, BodyPiece first, std::unique_ptr<BodySource> source) override {
    deliver([this, tag, type, first = std::move(first), source = std::move(source)]() mutable {
      session_.stream(tag, type, std::move(first), std::move(source), sink());
    });
  }
  void send_piece(RequestTag tag, BodyPiece piece) override {
    deliver([this, tag, piece = std::move(piece)]() mutable { session_.send_piece(tag, std::move(piece), sink()); });
  }
  void upgrade(RequestTag tag) override { session_.upgrade(tag); }
  void when_unwanted(RequestTag tag, dht::Function<void()> action) override {
    session_.when_unwanted(tag, std::move(action));
  }
  bool admits(const Request& request) override {
    return host_.is_client() || !handler_.is_for_clients(request) || host_.admit_client();
  }

 private:
  std::shared_ptr<ResponseSink> sink() { return {host_.shared_from_this(), this}; }

  /// Calls `answer` on the connection's thread, unless the connection is closed by then.
  template <typename Answer>
  void deliver(Answer answer) {
    if (host_.runs_here()) return deliver_here(answer);
    host_.post([this, answer = std::move(answer)]() mutable { deliver_here(answer); });
  }
  template <typename Answer>
  void deliver_here(Answer&& answer) {
    if (is_closed_) return;
    answer();
    host_.wake();
  }

  listener::SessionHost& host_;
  const RequestHandler& handler_;
  RequestBatch& batch_;
  HttpSession session_;
  bool is_closed_ = false;
};

}  // namespace

std::unique_ptr<listener::ProtocolSession> HttpProtocol::open(listener::SessionHost& host) {
  return std::make_unique<HostedSession>(host, handler_, limits_, batch_);
}

}  // namespace dhtd::http
