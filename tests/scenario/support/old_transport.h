// OldTransport: makes some peers look like members of an earlier release, and fails the test if such a peer gets a
// frame that this release does not know.
//
// Thread rule: the one thread of the timeline.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "request/transact.h"

namespace scenario {

class OldTransport final : public dht::Transport {
 public:
  using IsOld = std::function<bool(const dht::Peer&)>;

  OldTransport(dht::Transport& inner, IsOld is_old, std::uint16_t protocol = dht::kBaseProtocol)
      : inner_(inner), is_old_(std::move(is_old)), protocol_(protocol) {}

  std::uint16_t protocol_of(const dht::Peer& peer, dht::Lane lane) override {
    return is_old_(peer) ? protocol_ : inner_.protocol_of(peer, lane);
  }
  dht::SendResult send(const dht::Peer& peer, dht::Lane lane, dht::Frame frame) override {
    if (is_old_(peer) && dht::wire::MessageType{frame.type} == dht::wire::MessageType::transact) {
      const auto sent = dht::request::decode_request<dht::request::Transact>(frame.payload);
      CHECK((sent && sent->body.facts().protocol <= protocol_));
    }
    return inner_.send(peer, lane, frame);
  }
  void start(const dht::LocalIdentity& identity, dht::TransportReceiver& receiver) override {
    inner_.start(identity, receiver);
  }
  void set_identity(const dht::LocalIdentity& identity) override { inner_.set_identity(identity); }
  std::error_code reply(dht::LinkId link, dht::Frame frame) override { return inner_.reply(link, frame); }
  void disconnect(const dht::Peer& peer) override { inner_.disconnect(peer); }
  void close_link(dht::LinkId link) override { inner_.close_link(link); }
  void stop() override { inner_.stop(); }

 private:
  dht::Transport& inner_;
  IsOld is_old_;
  std::uint16_t protocol_;
};

inline dht::testing::ProcessHook old_transport_towards(OldTransport::IsOld is_old,
                                                       std::uint16_t protocol = dht::kBaseProtocol) {
  return [is_old = std::move(is_old), protocol](const dht::testing::NewProcess& process) {
    auto transport = std::make_shared<OldTransport>(*process.parts.transport, is_old, protocol);
    process.parts.transport = transport.get();
    return transport;
  };
}

}  // namespace scenario
