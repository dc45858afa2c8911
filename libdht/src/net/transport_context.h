// TransportContext: the options, identity, receiver and resolver that all connections of one transport share.
//
// Thread rule: every method may be called from any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/asio.h>

#include "base/accounting/log_budget.h"
#include "net/name_resolver.h"
#include "net/receiver_gate.h"
#include "net/source_addresses.h"
#include "wire/handshake.h"

namespace dht::net {

class TransportContext {
 public:
  TransportContext(TcpTransportOptions options, NameResolver::LookUp look_up)
      : options_(std::move(options)), resolver_(std::move(look_up)) {}

  const TcpTransportOptions& options() const noexcept { return options_; }
  ReceiverGate& gate() noexcept { return gate_; }
  NameResolver& resolver() noexcept { return resolver_; }
  SourceAddresses& sources() noexcept { return sources_; }

  LocalIdentity identity() const {
    std::lock_guard lock(mutex_);
    return identity_;
  }
  void set_identity(const LocalIdentity& identity) {
    std::lock_guard lock(mutex_);
    identity_ = identity;
  }
  std::uint16_t least_protocol() const noexcept { return least_protocol_; }
  void set_least_protocol(std::uint16_t version) noexcept {
    least_protocol_ = std::max(version, wire::kMinProtocolVersion);
  }
  void log(LogLevel level, std::string_view line) const {
    if (options_.log) options_.log(level, line);
  }
  /// Like `log`, but rate-limited. For lines that an unauthenticated peer can cause.
  void log_limited(LogLevel level, std::string line) {
    if (level == LogLevel::debug) return log(level, line);
    log_budget_.write(options_.log, std::chrono::steady_clock::now().time_since_epoch(), level, std::move(line));
  }

  void note_resolved(const Address& name, std::vector<Address> addresses) {
    std::lock_guard lock(mutex_);
    resolved_[name] = std::move(addresses);
  }
  /// The certificate at `address` must name one of the returned hosts. A node that resolves a name itself connects
  /// to IP addresses, but expects a certificate for the name.
  std::vector<std::string> certificate_hosts(const Address& address) const {
    std::lock_guard lock(mutex_);
    std::vector<std::string> hosts{address.host};
    for (const auto& [name, addresses] : resolved_) {
      if (name != address && std::ranges::count(addresses, address) != 0) hosts.push_back(name.host);
    }
    return hosts;
  }

 private:
  const TcpTransportOptions options_;
  ReceiverGate gate_;
  NameResolver resolver_;
  SourceAddresses sources_;
  base::LogBudget log_budget_;
  std::atomic<std::uint16_t> least_protocol_ = wire::kMinProtocolVersion;
  mutable std::mutex mutex_;
  LocalIdentity identity_;
  std::map<Address, std::vector<Address>> resolved_;
};

}  // namespace dht::net
