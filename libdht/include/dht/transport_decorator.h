// TransportDecorator: a Transport that forwards every call to another one. Derive from it, and override only what
// differs. To see or change what arrives, override `start`, and pass a TransportReceiverDecorator on.
//
// Thread rule: as for the inner transport.
#pragma once

#include <memory>
#include <utility>

#include <dht/transport.h>

namespace dht {

class TransportDecorator : public Transport {
 public:
  /// `transport` must outlive this object.
  explicit TransportDecorator(Transport* transport) noexcept : inner_(*transport) {}
  explicit TransportDecorator(std::unique_ptr<Transport> transport) noexcept
      : owned_(std::move(transport)), inner_(*owned_) {}

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override { inner_.start(identity, receiver); }
  void set_identity(const LocalIdentity& identity) override { inner_.set_identity(identity); }
  void set_least_protocol(std::uint16_t version) override { inner_.set_least_protocol(version); }
  std::uint16_t protocol_of(const Peer& peer, Lane lane) override { return inner_.protocol_of(peer, lane); }
  SendResult send(const Peer& peer, Lane lane, Frame frame) override { return inner_.send(peer, lane, frame); }
  std::error_code reply(LinkId link, Frame frame) override { return inner_.reply(link, frame); }
  bool has_room_for_reply(LinkId link, std::size_t bytes) override { return inner_.has_room_for_reply(link, bytes); }
  bool is_congested(const Peer& peer, Lane lane) override { return inner_.is_congested(peer, lane); }
  void disconnect(const Peer& peer) override { inner_.disconnect(peer); }
  void close_link(LinkId link) override { inner_.close_link(link); }
  void resolve(const Address& name, ResolveHandler handler) override { inner_.resolve(name, std::move(handler)); }
  void stop() override { inner_.stop(); }

 protected:
  Transport& inner() const noexcept { return inner_; }

 private:
  std::unique_ptr<Transport> owned_;
  Transport& inner_;
};

class TransportReceiverDecorator : public TransportReceiver {
 public:
  /// `receiver` is the argument of `Transport::start`.
  explicit TransportReceiverDecorator(TransportReceiver* receiver) noexcept : inner_(*receiver) {}
  virtual ~TransportReceiverDecorator() = default;

  void on_request(const LinkInfo& from, Frame frame) override { inner_.on_request(from, frame); }
  void on_reply(const Peer& peer, Lane lane, Frame frame) override { inner_.on_reply(peer, lane, frame); }
  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override {
    inner_.on_broken(peer, lane, connection, reason);
  }
  void on_diagnosis(const Peer& peer, std::string_view cause) override { inner_.on_diagnosis(peer, cause); }
  void on_link_closed(const LinkInfo& link) override { inner_.on_link_closed(link); }
  void expect(ClusterId cluster, Lane lane, std::span<const Frame> frames) noexcept override {
    inner_.expect(cluster, lane, frames);
  }

 protected:
  TransportReceiver& inner() const noexcept { return inner_; }

 private:
  TransportReceiver& inner_;
};

}  // namespace dht
