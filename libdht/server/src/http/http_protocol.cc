#include "http/http_protocol.h"

#include <string>
#include <utility>

#include "http/date_line.h"
#include "http/session.h"

namespace dhtd::http {
namespace {

using listener::SessionEnd;

/// An HttpSession on a connection. Brings the answers of other threads to the connection's thread.
class HostedSession final : public listener::ProtocolSession, public ResponseSink {
 public:
  HostedSession(listener::SessionHost& host, metrics::RequestMeter& meter, const Limits& limits, RequestBatch& batch,
                DateLine& date)
      : host_(host),
        date_(date),
        batch_(batch),
        session_(limits, host.login(), host.client(), host.memory(), meter, date) {}

  /// If the session does not take all bytes, handles the batch and then offers the rest.
  std::size_t take(std::string_view bytes) override {
    std::string_view rest = bytes;
    while (!rest.empty()) {
      const bool was_empty = batch_.empty();
      const std::size_t taken = session_.take(rest, sink(), batch_);
      rest.remove_prefix(taken);
      if (taken == 0 && was_empty) break;
      if (const HttpFailure* failure = session_.refusal()) host_.log_refusal(failure->message);
      if (rest.empty()) break;
      batch_.handle();
      host_.enter();
      run_deferred();
      if (!host_.has_time()) break;
    }
    return bytes.size() - rest.size();
  }
  bool wants_input() const noexcept override { return session_.wants_input(); }
  std::size_t incomplete_bytes() const noexcept override { return session_.incomplete_bytes(); }
  std::size_t held_bytes() const noexcept override { return session_.held_bytes(); }
  void resume() override {
    run_deferred();
    session_.release_handled_request();
  }
  std::string_view output() const noexcept override { return session_.output(); }
  void output_written(std::size_t bytes) override {
    if (!session_.is_streaming()) return session_.output_written(bytes, nullptr);
    session_.output_written(bytes, sink());
    run_deferred();  // the stream may have ended, and no further event need follow
  }

  void end_of_input() override { session_.end_of_input(); }
  bool has_waiting_read() const noexcept override { return session_.has_waiting_request(); }
  void end_waiting_reads() override { session_.end_waiting_requests(); }
  void time_out() override { session_.time_out(); }
  void announce_end() noexcept override { session_.announce_end(); }
  void finish() override {
    session_.finish();
    session_.end_waiting_requests();
  }
  void stop_taking_requests() override { session_.stop_taking_requests(); }
  void announce_last_input() noexcept override { session_.announce_last_input(); }
  void end_after_stall() override { session_.end_after_stall(); }
  void on_closed() override {
    is_closed_ = true;
    session_.drop_waiting_writes();
  }
  SessionEnd end() const noexcept override {
    if (session_.broken()) return SessionEnd::close;
    if (session_.upgraded()) return upgrade_;
    if (!session_.finished()) return SessionEnd::none;
    return session_.client_has_ended() ? SessionEnd::close : SessionEnd::linger;
  }
  bool looks_complete_if_closed() const noexcept override { return session_.looks_complete_if_closed(); }
  std::size_t last_operation() const noexcept override { return session_.last_operation(); }
  listener::Phase phase() const noexcept override { return session_.phase(); }
  std::uint64_t progress() const noexcept override { return session_.progress(); }

  void respond(RequestTag tag, const Response& response) override {
    if (host_.runs_here()) return deliver_here([&] { session_.respond(tag, response); });
    std::string bytes;
    append_response(bytes, response, tag, date_.placeholder());
    deliver([this, tag, bytes = std::move(bytes)]() mutable { session_.respond_written(tag, std::move(bytes)); });
  }
  void stream(RequestTag tag, ContentType type, BodyPiece first, std::unique_ptr<BodySource> source) override {
    deliver([this, tag, type, first = std::move(first), source = std::move(source)]() mutable {
      const dht::base::FlowScope scope(host_.client());  // the source may go on in a completion handler
      session_.stream(tag, type, std::move(first), std::move(source), sink());
    });
  }
  /// A large piece must reach the MemoryShare at once. After a small one the other connections get their turn, because
  /// a listing may read many pages that add little to the output.
  void send_piece(RequestTag tag, BodyPiece piece) override {
    const bool is_large = piece.bytes.size() > listener::kSmallRequestBytes;
    auto answer = [this, tag, piece = std::move(piece)]() mutable {
      const dht::base::FlowScope scope(host_.client());
      session_.send_piece(tag, std::move(piece), sink());
    };
    is_large ? deliver(std::move(answer)) : deliver_later(std::move(answer));
  }
  void upgrade(RequestTag tag, std::string_view answer) override {
    upgrade_ = answer.empty() ? SessionEnd::hand_over : SessionEnd::upgrade;
    session_.upgrade(tag, answer);
  }
  void post(dht::Function<void()> task) override { host_.post(std::move(task)); }
  void when_unwanted(RequestTag tag, dht::Function<void()> action) override {
    session_.when_unwanted(tag, std::move(action));
  }
  bool admit_client() override { return host_.admit_client(); }
  void enter() override { host_.enter(); }
  bool defer(RequestTag tag, const Request& request) override { return session_.defer(tag, request); }
  void on_handled(RequestTag tag, const Request& request) override { session_.on_handled(tag, request); }

 private:
  void run_deferred() {
    if (!session_.has_deferred()) return;
    batch_.handle();  // it may be full
    while (session_.release_deferred(sink(), batch_))
      batch_.handle();
    host_.enter();
  }

  std::shared_ptr<ResponseSink> sink() { return {host_.shared_from_this(), this}; }

  /// Calls `answer` on the connection's thread, unless the connection is closed by then.
  template <typename Answer>
  void deliver(Answer answer) {
    host_.runs_here() ? deliver_here(answer) : deliver_later(std::move(answer));
  }
  template <typename Answer>
  void deliver_later(Answer answer) {
    host_.post([this, answer = std::move(answer)]() mutable { deliver_here(answer); });
  }
  template <typename Answer>
  void deliver_here(Answer&& answer) {
    if (is_closed_) return;
    answer();
    host_.wake();
  }

  listener::SessionHost& host_;
  const DateLine& date_;
  RequestBatch& batch_;
  HttpSession session_;
  SessionEnd upgrade_ = SessionEnd::none;
  bool is_closed_ = false;
};

}  // namespace

std::unique_ptr<listener::ProtocolSession> HttpProtocol::open(listener::SessionHost& host) {
  return std::make_unique<HostedSession>(host, meter(), limits_, batch_, date_);
}

}  // namespace dhtd::http
