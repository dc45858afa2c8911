// ClientPort: lets a node of a Cluster serve clients, as a dht::Server does. It wraps the node's transport, and takes
// out the connections of clients: those of guests on the request lane.
//
// Thread rule: that of the cluster.
#pragma once

#include <map>
#include <memory>
#include <utility>

#include <dht/node.h>
#include <dht/transport_decorator.h>

namespace dht::testing {

class ClientPort final : public TransportDecorator, private TransportReceiver {
 public:
  /// The scheduler must outlive the port.
  ClientPort(std::unique_ptr<Transport> inner, Scheduler& scheduler)
      : TransportDecorator(std::move(inner)), scheduler_(scheduler) {}

  /// Call this before time runs. The port uses the node until `stop`.
  void serve(Node& node) noexcept { node_ = &node; }

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override {
    receiver_ = &receiver;
    inner().start(identity, *this);
  }
  void stop() override;

 private:
  class Connection;

  void on_request(const LinkInfo& from, Frame frame) override;
  void on_link_closed(const LinkInfo& link) override;
  void on_reply(const Peer& peer, Lane lane, Frame frame) override { receiver_->on_reply(peer, lane, frame); }
  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override {
    receiver_->on_broken(peer, lane, connection, reason);
  }
  void expect(ClusterId cluster, Lane lane, std::span<const Frame> frames) noexcept override {
    if (cluster) receiver_->expect(cluster, lane, frames);
  }

  Scheduler& scheduler_;
  TransportReceiver* receiver_ = nullptr;
  Node* node_ = nullptr;
  std::map<LinkId, std::shared_ptr<Connection>> connections_;  ///< shared with the handlers of their requests
};

}  // namespace dht::testing
