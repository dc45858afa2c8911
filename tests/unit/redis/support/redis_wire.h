// RedisWire: a Redis connection without a socket. A test sends bytes and receives replies, as a client does.
// ServiceOver: a RedisService over a table of the test's choice.
//
// Thread rule: one thread.
#pragma once

#include <deque>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "redis/redis_session.h"
#include "support/fake_admin.h"

namespace dhtd::testing {

class RedisWire {
 public:
  explicit RedisWire(redis::RedisService& service, redis::View view = redis::View::one_redis)
      : protocol_(service, view) {
    host_->session = protocol_.open(*host_);
  }
  ~RedisWire() {
    close();
    host_->takes_tasks = false;
    host_->tasks.clear();
  }
  RedisWire(const RedisWire&) = delete;
  RedisWire& operator=(const RedisWire&) = delete;

  listener::ProtocolSession& session() noexcept { return *host_->session; }

  /// The session gets the bytes when it wants input.
  void send(std::string_view bytes) {
    unread_.append(bytes);
    run();
  }
  /// The client reads all output.
  std::string receive() {
    std::string received;
    for (run(); !session().output().empty(); run()) {
      received += session().output();
      session().output_written(session().output().size());
    }
    return received;
  }
  /// Sends inline commands, separated by line feeds, and returns the replies.
  std::string ask(std::string_view lines) {
    send(std::string(lines) + '\n');
    return receive();
  }
  void close() {
    session().on_closed();
    is_open_ = false;
  }
  /// Does what a worker does, until nothing is left to do.
  void run() {
    for (;;) {
      if (is_open_) session().resume();
      if (!host_->tasks.empty()) {
        for (dht::Function<void()>& task : std::exchange(host_->tasks, {}))
          task();
      } else if (!unread_.empty() && session().wants_input()) {
        session().take(std::exchange(unread_, {}));
        protocol_.handle_batch();
      } else {
        return;
      }
    }
  }

 private:
  struct FakeHost final : listener::SessionHost {
    bool runs_here() const noexcept override { return true; }
    void post(dht::Function<void()> task) override {
      if (takes_tasks) tasks.push_back(std::move(task));
    }
    void wake() override {}
    bool admit_client() override { return true; }
    bool is_client() const noexcept override { return true; }
    bool is_over_loopback() const override { return true; }
    void log_refusal(std::string_view) override {}

    std::unique_ptr<listener::ProtocolSession> session;
    std::deque<dht::Function<void()>> tasks;
    bool takes_tasks = true;
  };

  redis::RedisProtocol protocol_;
  std::shared_ptr<FakeHost> host_ = std::make_shared<FakeHost>();
  std::string unread_;
  bool is_open_ = true;
};

/// The parts of a service whose clocks stand still.
inline redis::RedisParts still_parts(dht::Table& table, const ClusterAdmin& admin,
                                     const listener::ConnectionLimits& limits) {
  return {.table = table,
          .admin = admin,
          .limits = limits,
          .now = [] { return dht::Instant{}; },
          .wall_ms = [] { return std::int64_t{1'800'000'000'000}; },
          .process_facts = [] { return redis::ProcessFacts{}; }};
}

template <typename TestTable>
struct ServiceOver {
  listener::ConnectionLimits limits{};
  FakeAdmin admin{};
  TestTable table = TestTable();
  redis::RedisService service{still_parts(table, admin, limits)};
  RedisWire wire{service};
};

/// Returns a command as client libraries send it.
inline std::string resp_command(std::initializer_list<std::string_view> words) {
  std::string bytes;
  redis::ReplyWriter out(bytes, redis::RespVersion::two);
  out.array(words.size());
  for (const std::string_view word : words)
    out.bulk(word);
  return bytes;
}

inline std::string repeated(std::string_view text, std::size_t times) {
  std::string all;
  for (std::size_t i = 0; i < times; ++i)
    all += text;
  return all;
}

}  // namespace dhtd::testing
