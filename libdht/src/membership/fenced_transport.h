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
#include <dht/transport.h>

#include "base/striped.h"

namespace dht::cluster {

class FencedTransport final : public Transport {
 public:
  explicit FencedTransport(Transport& inner) : inner_(inner) {}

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
    return inner_.send(peer, lane, frame);
  }

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override { inner_.start(identity, receiver); }
  void set_identity(const LocalIdentity& identity) override { inner_.set_identity(identity); }
  void set_least_protocol(std::uint16_t version) override { inner_.set_least_protocol(version); }
  std::uint16_t protocol_of(const Peer& peer, Lane lane) override { return inner_.protocol_of(peer, lane); }
  std::error_code reply(LinkId link, Frame frame) override { return inner_.reply(link, frame); }
  bool has_room_for_reply(LinkId link, std::size_t bytes) override { return inner_.has_room_for_reply(link, bytes); }
  bool is_congested(const Peer& peer, Lane lane) override { return inner_.is_congested(peer, lane); }
  void disconnect(const Peer& peer) override { inner_.disconnect(peer); }
  void close_link(LinkId link) override { inner_.close_link(link); }
  void resolve(const Address& name, ResolveHandler handler) override { inner_.resolve(name, std::move(handler)); }
  void stop() override { inner_.stop(); }

 private:
  base::StripedMutex mutex_;  ///< guards `fenced_`
  Transport& inner_;
  std::set<Address> fenced_;
  std::atomic<bool> has_fence_ = false;
};

}  // namespace dht::cluster
