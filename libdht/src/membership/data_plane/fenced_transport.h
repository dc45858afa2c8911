// FencedTransport: a transport for which some addresses are unreachable. It carries a node's data lanes, and the
// Confinement sets the addresses.
//
// Thread rule: as in dht/transport.h.
#pragma once

#include <atomic>
#include <mutex>
#include <set>
#include <shared_mutex>
#include <utility>

#include <dht/error.h>
#include <dht/transport_decorator.h>

#include "base/striped.h"

namespace dht::cluster {

class FencedTransport final : public TransportDecorator {
 public:
  explicit FencedTransport(Transport& transport) : TransportDecorator(&transport) {}

  void set_fenced(std::set<Address> addresses) {
    const std::lock_guard lock(mutex_);
    fenced_ = std::move(addresses);
    has_fence_ = !fenced_.empty();
  }

  SendResult send(const Peer& peer, Lane lane, Frame frame) override {
    if (has_fence_) {
      const std::shared_lock lock(mutex_);
      if (fenced_.contains(peer.address)) return {.error = Errc::unreachable};
    }
    return inner().send(peer, lane, frame);
  }

 private:
  base::StripedMutex mutex_;  ///< guards `fenced_`
  std::set<Address> fenced_;
  std::atomic<bool> has_fence_ = false;
};

}  // namespace dht::cluster
