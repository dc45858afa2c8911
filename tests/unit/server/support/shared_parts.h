// SharedParts: what all connections of a server share, for tests: access control, the audit log, the memory pool, and
// the activity of a cluster of one, named "a".
//
// Thread rule: one thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <dht/testing/manual_scheduler.h>

#include "access/access_control.h"
#include "access/login.h"
#include "activity/client.h"
#include "activity/reporter.h"
#include "listener/memory_share.h"
#include "metrics/request_metrics.h"

namespace dhtd::testing {

struct SharedOptions {
  access::AccessPolicy policy{.insecure = true};
  std::size_t request_memory_bytes = std::size_t{256} << 20;
  std::vector<std::string> audit_prefixes{};
};

/// The text of this token is its name.
inline access::Token test_token(const std::string& name, access::Role role, std::string prefix = {}) {
  return {name, role, std::move(prefix), access::sha256_of(name)};
}

struct SharedParts {
  /// If the policy has tokens, each role has one of its name, and "shop" may write below "shop/".
  explicit SharedParts(dht::Table& table, const SharedOptions& options = {})
      : audit(
            sink(), [this] { return time; }, options.audit_prefixes),
        control(table, audit, options.policy),
        memory(options.request_memory_bytes) {
    using enum access::Role;
    if (!options.policy.has_tokens) return;
    control.set_tokens({test_token("read", read), test_token("write", write), test_token("operate", operate),
                        test_token("observe", observe), test_token("shop", write, "shop/")});
  }

  dht::LogSink sink() {
    return [this](dht::LogLevel, std::string_view line) { log.append(line).push_back('\n'); };
  }
  metrics::MeterOptions meter_options() {
    return {.now = [this] { return time; }, .slow = std::chrono::milliseconds(100), .log = sink()};
  }

  dht::Instant time{};
  std::string log;
  access::AuditLog audit;
  access::AccessControl control;
  dht::RequestMemory memory;
  activity::Activity activity{{.now = [this] { return time; },
                               .wall_ms = [this] { return time.since_start / std::chrono::milliseconds(1); },
                               .log = sink(),
                               .logged_from = std::chrono::milliseconds(100)}};
  const std::shared_ptr<activity::Recorder> recorder = activity.add_recorder();
  dht::base::LargeValues large_values;
  dht::testing::ManualScheduler report_scheduler;
  activity::Reporter reporter{activity, large_values, report_scheduler,
                              [this](const std::string& question, const auto& /*only*/, auto handler) {
                                reporter.answer(question, [handler = std::move(handler)](std::string body) mutable {
                                  handler({{.member = "a", .body = std::move(body)}});
                                });
                              }};
};

/// The activity::Client of a connection without a socket.
struct ListedClient final : activity::ObservedConnection {
  ListedClient(SharedParts& shared, access::Login& login, std::string_view protocol)
      : client(std::make_shared<activity::Client>(shared.recorder, login.account(), login.origin().address, 4711)) {
    client->open(*this, protocol);
  }
  ~ListedClient() { client->close(); }
  ListedClient(const ListedClient&) = delete;
  ListedClient& operator=(const ListedClient&) = delete;

  State state() const noexcept override { return used; }
  void close_soon() override { is_closed = true; }

  const std::shared_ptr<activity::Client> client;
  State used{};
  bool is_closed = false;
};

inline constexpr SharedOptions kWithTokens{.policy = {.has_tokens = true}};

}  // namespace dhtd::testing
