// MixedVersions: a transport that tells versions as a real one does during an upgrade. A version is unknown until the
// connection has answered, and some connections have the oldest version.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include <dht/testing/cluster.h>
#include <dht/transport_decorator.h>

#include "dice.h"
#include "wire/handshake.h"

namespace dht::testing::simulation {

class MixedVersions final : public TransportDecorator {
 public:
  /// Wraps the transport of the process. The result must outlive its node.
  static std::shared_ptr<void> install(const NewProcess& process, unsigned old_percent) {
    auto wrapper = std::make_shared<MixedVersions>(process.parts.transport, process.scheduler.random(), old_percent);
    process.parts.transport = wrapper.get();
    return wrapper;
  }
  MixedVersions(Transport* transport, std::uint64_t seed, unsigned old_percent)
      : TransportDecorator(transport), dice_(seed), old_percent_(old_percent) {}

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override {
    inner().start(identity, receiver_.emplace(&receiver, *this));
  }
  std::uint16_t protocol_of(const Peer& peer, Lane lane) override {
    const auto found = is_old_.find({peer, lane});
    if (found == is_old_.end()) return 0;
    return found->second ? wire::kMinProtocolVersion : inner().protocol_of(peer, lane);
  }

 private:
  class Receiver final : public TransportReceiverDecorator {
   public:
    Receiver(TransportReceiver* receiver, MixedVersions& owner) : TransportReceiverDecorator(receiver), owner_(owner) {}

    void on_reply(const Peer& peer, Lane lane, Frame frame) override {
      owner_.is_old_.try_emplace({peer, lane}, owner_.dice_.percent(owner_.old_percent_));
      inner().on_reply(peer, lane, frame);
    }
    void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override {
      owner_.is_old_.erase({peer, lane});
      inner().on_broken(peer, lane, connection, reason);
    }

   private:
    MixedVersions& owner_;
  };

  Dice dice_;
  const unsigned old_percent_;
  std::map<std::pair<Peer, Lane>, bool> is_old_;
  std::optional<Receiver> receiver_;
};

}  // namespace dht::testing::simulation
