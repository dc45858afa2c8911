// RedisWire: a Redis connection without a socket. A test sends bytes and receives replies, as a client does.
// ServiceOver: a RedisService over a table of the test's choice.
//
// Thread rule: one thread.
#pragma once

#include <deque>
#include <initializer_list>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "redis/command_table.h"
#include "redis/session/redis_session.h"
#include "support/fake_admin.h"
#include "support/shared_parts.h"

namespace dhtd::testing {

struct RedisSharedParts : SharedParts {
  using SharedParts::SharedParts;
  metrics::RequestMetrics counted{"redis", redis::command_labels(), meter_options()};
};

/// A RedisService whose clocks stand still, with the parts that its connections need.
struct TestService : RedisSharedParts, redis::RedisService {
  TestService(dht::Table& table, const ClusterAdmin& its_admin, const listener::ConnectionLimits& its_limits,
              const SharedOptions& options = {}, std::uint16_t its_cluster_port = 0, dht::LogSink its_log = {})
      : RedisSharedParts(table, options),
        RedisService({.unchecked_table = table,
                      .admin = its_admin,
                      .limits = its_limits,
                      .cluster_port = its_cluster_port,
                      .now = [] { return dht::Instant{}; },
                      .wall_us = [] { return std::int64_t{1'800'000'000'000'000}; },
                      .process_facts = [] { return redis::ProcessFacts{}; },
                      .requests = counted,
                      .log_sink = std::move(its_log)}) {}
};

class RedisWire {
 public:
  explicit RedisWire(TestService& service, redis::View view = redis::View::one_redis)
      : protocol_(service, view), host_(std::make_shared<FakeHost>(service)) {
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
  dht::base::Flow& flow() noexcept { return host_->client(); }

  bool is_killed() const noexcept { return host_->listed.is_closed; }
  /// A turn is over when the session has asked for time so often.
  void limit_turns(int length) { host_->time_left = host_->turn_length = length; }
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
    host_->memory().close();
    host_->client().close();
    is_open_ = false;
  }
  /// Does what a worker does, until nothing is left to do.
  void run() {
    for (;;) {
      host_->time_left = host_->turn_length;
      if (is_open_) session().resume();
      if (is_open_) host_->memory().hold(session().held_bytes());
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
    explicit FakeHost(SharedParts& shared)
        : its_login(shared.control, {"10.0.0.7"}),
          its_memory(shared.memory, shared.audit),
          listed(shared, its_login, "redis") {}

    bool runs_here() const noexcept override { return true; }
    void post(dht::Function<void()> task) override {
      if (takes_tasks) tasks.push_back(std::move(task));
    }
    void wake() override {}
    bool has_time() override { return time_left-- > 0; }
    bool admit_client() override { return true; }
    access::Login& login() noexcept override { return its_login; }
    activity::Client& client() noexcept override { return *listed.client; }
    listener::MemoryShare& memory() noexcept override { return its_memory; }
    void log_refusal(std::string_view) override {}

    access::Login its_login;
    listener::MemoryShare its_memory;
    testing::ListedClient listed;
    std::unique_ptr<listener::ProtocolSession> session;
    std::deque<dht::Function<void()>> tasks;
    bool takes_tasks = true;
    int turn_length = std::numeric_limits<int>::max();
    int time_left = turn_length;
  };

  redis::RedisProtocol protocol_;
  std::shared_ptr<FakeHost> host_;
  std::string unread_;
  bool is_open_ = true;
};

template <typename TestTable>
struct ServiceOver {
  listener::ConnectionLimits limits{};
  SharedOptions options{};
  FakeAdmin admin{};
  TestTable table = TestTable();
  TestService service{table, admin, limits, options};
  RedisWire wire{service};
};

/// A FakeAdmin begins with an old protocol version, and so with kMaxTransactionSteps in a partition.
inline void raise_protocol(FakeAdmin& admin) {
  dht::ClusterMap map = *admin.map();
  map.least_protocol = dht::kNewestProtocol;
  admin.node_status.map = std::make_shared<const dht::ClusterMap>(std::move(map));
}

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
