// SharedParts: what all connections of a server share, for tests: access control, the audit log and the memory pool.
//
// Thread rule: one thread.
#pragma once

#include <string>
#include <vector>

#include "access/access_control.h"
#include "listener/memory_share.h"
#include "metrics/request_metrics.h"

namespace dhtd::testing {

struct SharedOptions {
  access::AccessPolicy policy{.insecure = true};
  std::size_t request_memory_bytes = std::size_t{256} << 20;
};

/// The text of this token is its name.
inline access::Token test_token(const std::string& name, access::Role role, std::string prefix = {}) {
  return {name, role, std::move(prefix), access::sha256_of(name)};
}

struct SharedParts {
  /// If the policy has tokens, they are "read", "write", "operate", and "shop", which may write below "shop/".
  explicit SharedParts(dht::Table& table, const SharedOptions& options = {})
      : control(table, audit, options.policy), memory(options.request_memory_bytes) {
    using enum access::Role;
    if (!options.policy.has_tokens) return;
    control.set_tokens({test_token("read", read), test_token("write", write), test_token("operate", operate),
                        test_token("shop", write, "shop/")});
  }

  dht::LogSink sink() {
    return [this](dht::LogLevel, std::string_view line) { log.append(line).push_back('\n'); };
  }
  metrics::MeterOptions meter_options() {
    return {.now = [this] { return time; }, .slow = std::chrono::milliseconds(100), .log = sink()};
  }

  dht::Instant time{};
  std::string log;
  access::AuditLog audit{sink(), [this] { return time; }};
  access::AccessControl control;
  dht::RequestMemory memory;
};

inline constexpr SharedOptions kWithTokens{.policy = {.has_tokens = true}};

}  // namespace dhtd::testing
