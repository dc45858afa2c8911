// Wire: a Session without a socket. A test sends bytes and receives answers, as a client does.
//
// Thread rule: one thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/request_batch.h"
#include "http/session.h"
#include "routes/routes.h"
#include "shared_parts.h"

namespace dhtd::testing {

class Wire {
 public:
  Wire(http::RequestHandler& handler, SharedParts& shared, http::Limits limits = {}, bool over_loopback = false)
      : Wire(std::make_shared<http::RequestBatch>(handler), shared, limits, over_loopback) {}
  /// One of several wires whose requests are handled together.
  Wire(std::shared_ptr<http::RequestBatch> batch, SharedParts& shared, http::Limits limits = {},
       bool over_loopback = false)
      : limits_(limits),
        login_(shared.control, {over_loopback ? "127.0.0.1" : "10.0.0.7", over_loopback}),
        listed_(shared, login_, "http"),
        memory_(shared.memory, shared.audit),
        meter_("http", http_operation_labels(), shared.meter_options()),
        session_(limits_, login_, *listed_.client, memory_, meter_, date_),
        batch_(std::move(batch)),
        sink_(std::make_shared<Sink>(&session_)) {}
  ~Wire() { sink_->close(); }
  Wire(const Wire&) = delete;
  Wire& operator=(const Wire&) = delete;

  /// Bytes that the session does not take yet are given again when it wants input, as a connection does.
  void send(std::string_view bytes) {
    unread_.append(bytes);
    feed();
  }
  void send_byte_by_byte(std::string_view bytes) {
    for (const char byte : bytes) {
      const std::string one(1, byte);  // in memory of its own, so that a sanitizer notices a view that is kept too long
      send(one);
    }
  }
  /// Returns how many bytes the session took. The test must have the batch handled while `bytes` still exists.
  std::size_t take(std::string_view bytes) { return session_.take(bytes, sink_, *batch_); }
  void end_of_input() { session_.end_of_input(); }

  /// The client reads all output.
  std::string receive() {
    std::string received;
    feed();
    while (!session_.output().empty()) {
      const std::string part(session_.output());
      received += part;
      session_.output_written(part.size(), sink_);
      feed();
    }
    return received;
  }
  /// The client reads at most `bytes` of the output.
  std::string receive(std::size_t bytes) {
    const std::string part(session_.output().substr(0, bytes));
    session_.output_written(part.size(), sink_);
    feed();
    return part;
  }
  std::string exchange(std::string_view bytes) {
    send(bytes);
    return receive();
  }

  http::HttpSession& session() noexcept { return session_; }
  dht::base::Flow& flow() noexcept { return *listed_.client; }
  metrics::RequestMeter& meter() noexcept { return meter_; }
  std::size_t unread() const noexcept { return unread_.size(); }

 private:
  class Sink final : public http::ResponseSink, public std::enable_shared_from_this<Sink> {
   public:
    explicit Sink(http::HttpSession* session) : session_(session) {}
    /// Later answers are dropped, as with a closed connection.
    void close() {
      session_ = nullptr;
      tasks_.clear();
    }
    void post(dht::Function<void()> task) override {
      if (session_ != nullptr) tasks_.push_back(std::move(task));
    }
    void run_tasks() {
      while (!tasks_.empty()) {
        for (dht::Function<void()>& task : std::exchange(tasks_, {}))
          task();
      }
    }
    void respond(http::RequestTag tag, const http::Response& response) override {
      if (session_ != nullptr) session_->respond(tag, response);
    }
    void stream(http::RequestTag tag, http::ContentType type, http::BodyPiece first,
                std::unique_ptr<http::BodySource> source) override {
      if (session_ != nullptr) session_->stream(tag, type, std::move(first), std::move(source), shared_from_this());
    }
    void send_piece(http::RequestTag tag, http::BodyPiece piece) override {
      if (session_ != nullptr) session_->send_piece(tag, std::move(piece), shared_from_this());
    }
    void upgrade(http::RequestTag tag, std::string_view answer) override {
      if (session_ != nullptr) session_->upgrade(tag, answer);
    }
    void when_unwanted(http::RequestTag tag, dht::Function<void()> action) override {
      session_->when_unwanted(tag, std::move(action));
    }
    bool defer(http::RequestTag tag, const http::Request& request) override { return session_->defer(tag, request); }
    void on_handled(http::RequestTag tag, const http::Request& request) override { session_->on_handled(tag, request); }

   private:
    http::HttpSession* session_;  ///< null once the wire is gone
    std::vector<dht::Function<void()>> tasks_;
  };

  /// Runs the posted tasks, and then the deferred request if its turn has come.
  void resume() {
    sink_->run_tasks();
    while (session_.release_deferred(sink_, *batch_)) {
      batch_->handle();
      session_.release_handled_request();
      sink_->run_tasks();
    }
  }

  void feed() {
    resume();
    while (!unread_.empty() && session_.wants_input()) {
      const std::string input = std::exchange(unread_, {});
      const auto taken = session_.take(input, sink_, *batch_);
      batch_->handle();
      session_.release_handled_request();
      resume();
      unread_ = input.substr(taken) + unread_;
    }
    memory_.hold(session_.held_bytes());
    if (session_.finished()) unread_.clear();
  }

  http::Limits limits_;
  access::Login login_;
  ListedClient listed_;
  listener::MemoryShare memory_;
  metrics::RequestMeter meter_;
  http::DateLine date_{limits_};
  http::HttpSession session_;
  std::shared_ptr<http::RequestBatch> batch_;
  std::shared_ptr<Sink> sink_;
  std::string unread_;
};

}  // namespace dhtd::testing
