// SourceAddresses: the IP address from which each named peer has last authenticated. A name server may give the former
// address of a restarted peer for minutes, so an OpenedConnection also tries this one.
//
// Thread rule: every method may be called from any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <mutex>
#include <optional>

#include <asio/ip/address.hpp>

#include <dht/types.h>

#include "base/numeric_host.h"

namespace dht::net {

class SourceAddresses {
 public:
  using Clock = std::chrono::steady_clock;

  /// Longer than the usual caches of names. A wrong name must show in the end.
  static constexpr std::chrono::minutes kLifetime{10};
  static constexpr std::size_t kMostPeers = 4096;

  struct Source {
    NodeId node{};
    asio::ip::address address{};
    Clock::time_point until{};
  };

  void note(const Address& advertised, NodeId node, asio::ip::address source, Clock::time_point now) {
    if (base::is_numeric_host(advertised.host)) return;
    if (source.is_v6() && source.to_v6().is_v4_mapped())
      source = asio::ip::make_address_v4(asio::ip::v4_mapped, source.to_v6());
    const std::lock_guard lock(mutex_);
    if (sources_.size() >= kMostPeers && !sources_.contains(advertised))
      std::erase_if(sources_, [now](const auto& item) { return item.second.until <= now; });
    if (sources_.size() < kMostPeers || sources_.contains(advertised))
      sources_[advertised] = {node, source, now + kLifetime};
  }

  std::optional<Source> find(const Address& advertised, Clock::time_point now) const {
    const std::lock_guard lock(mutex_);
    const auto found = sources_.find(advertised);
    return found != sources_.end() && now < found->second.until ? std::optional(found->second) : std::nullopt;
  }

  void forget(const Address& advertised, const asio::ip::address& source) {
    const std::lock_guard lock(mutex_);
    const auto found = sources_.find(advertised);
    if (found != sources_.end() && found->second.address == source) sources_.erase(found);
  }

 private:
  mutable std::mutex mutex_;
  std::map<Address, Source> sources_;
};

}  // namespace dht::net
