// TcpTransportImpl: the TCP transport. It consists of a listener, the accepted connections and the opened connections.
#include "net/tcp_transport.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <asio/ip/tcp.hpp>
#include <asio/strand.hpp>

#include <dht/asio.h>

#include "base/assert.h"
#include "base/fork_guard.h"
#include "net/accepted_connections.h"
#include "net/loop_watch.h"
#include "net/opened_connections.h"
#include "net/peer_listener.h"
#include "net/transport_context.h"

namespace dht {
namespace net {
namespace {

class TcpTransportImpl final : public TcpTransport, public base::KeptAfterFork<TcpTransportImpl> {
 public:
  TcpTransportImpl(const std::vector<asio::io_context*>& loops, TcpTransportOptions options,
                   NameResolver::LookUp look_up)
      : context_(std::make_shared<TransportContext>(std::move(options), std::move(look_up))),
        peers_(std::make_shared<OpenedConnections>(context_, loops)),
        links_(std::make_shared<AcceptedConnections>(context_,
                                                     [peers = peers_](NodeId node) { peers->end_backoff(node); })),
        resolve_strand_(asio::make_strand(*loops.front())) {
    for (asio::io_context* const loop : loops)
      loops_.emplace_back(*loop);
    if (asio::io_context* const control_loop = context_->options().control_loop) loops_.emplace_back(*control_loop);
    const auto& listen = context_->options().listen;
    if (listen) listener_ = std::make_shared<PeerListener>(context_, loops, *listen);
    is_on_random_port_ = listen && listen->port == 0;
  }
  ~TcpTransportImpl() override { TcpTransportImpl::stop(); }
  TcpTransportImpl(const TcpTransportImpl&) = delete;
  TcpTransportImpl& operator=(const TcpTransportImpl&) = delete;

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override {
    DHT_ASSERT(identity.node);
    context_->set_identity(identity);
    context_->gate().open(receiver);
    if (listener_) {
      listener_->start([links = links_](asio::ip::tcp::socket socket) { links->add(std::move(socket), {}); });
    }
  }
  void set_identity(const LocalIdentity& identity) override { context_->set_identity(identity); }
  void set_least_protocol(std::uint16_t version) override { context_->set_least_protocol(version); }
  std::uint16_t protocol_of(const Peer& peer, Lane lane) override { return peers_->protocol_of(peer, lane); }

  SendResult send(const Peer& peer, Lane lane, Frame frame) override {
    check_loops();
    return peers_->send(peer, lane, frame);
  }
  std::error_code reply(LinkId link, Frame frame) override;
  bool has_room_for_reply(LinkId link, std::size_t bytes) override {
    const auto connection = links_->find(link);
    return !connection || connection->has_room(bytes);
  }
  bool is_congested(const Peer& peer, Lane lane) override { return peers_->is_congested(peer, lane); }
  void disconnect(const Peer& peer) override { peers_->disconnect(peer); }
  void close_link(LinkId link) override {
    if (const auto connection = links_->find(link)) connection->close_after_flush();
  }

  void resolve(const Address& name, ResolveHandler handler) override;

  void adopt(asio::ip::tcp::socket socket, std::string_view leftover, std::unique_ptr<TlsSession> tls) override {
    if (context_->gate().is_open()) links_->add(std::move(socket), {true, std::string(leftover), std::move(tls)});
  }
  std::optional<Address> listening() const override {
    return listener_ ? std::optional(listener_->address()) : std::nullopt;
  }

  void stop() override {
    check_loops();
    context_->gate().close();
    if (listener_) listener_->stop();
    peers_->stop();
    context_->resolver().stop();
    links_->stop();
  }

 private:
  void check_loops() const {
    if (std::ranges::any_of(loops_, &LoopWatch::has_ended)) {
      base::rule_broken(
          "An io_context was destroyed before the transport from make_tcp_transport. Destroy the node first, then "
          "its transport, and the io_context last");
    }
  }

  std::vector<LoopWatch> loops_;
  const std::shared_ptr<TransportContext> context_;
  const std::shared_ptr<OpenedConnections> peers_;
  const std::shared_ptr<AcceptedConnections> links_;
  std::shared_ptr<PeerListener> listener_;
  const asio::any_io_executor resolve_strand_;  ///< runs the handlers of `resolve`
};

/// Never answers with the last known addresses: the caller decides from the answer which nodes exist.
void TcpTransportImpl::resolve(const Address& name, ResolveHandler handler) {
  auto on_answer = [context = context_, name,
                    handler = std::move(handler)](const NameResolver::Answer& answer) mutable {
    const ReceiverGate::ReceiverAccess pass(context->gate());
    if (!pass) return;
    std::vector<Address> addresses;
    for (const auto& address : answer.addresses)
      addresses.push_back({address.to_string(), name.port});
    if (!answer.error) context->note_resolved(name, addresses);
    handler(answer.error, std::move(addresses));
  };
  context_->resolver().resolve(name.host, resolve_strand_, std::move(on_answer));
}

std::error_code TcpTransportImpl::reply(LinkId link, Frame frame) {
  DHT_ASSERT(frame.type < wire::kFirstTransportType);
  if (!context_->gate().is_open()) return Errc::stopped;
  const auto connection = links_->find(link);
  return connection ? connection->reply(frame) : std::error_code{};
}

}  // namespace

std::unique_ptr<TcpTransport> make_transport(const std::vector<asio::io_context*>& loops, TcpTransportOptions options,
                                             NameResolver::LookUp look_up) {
  DHT_ASSERT(!loops.empty() && options.max_unauthenticated > 0);
  return std::make_unique<TcpTransportImpl>(loops, std::move(options), std::move(look_up));
}

}  // namespace net

std::unique_ptr<TcpTransport> make_tcp_transport(std::vector<asio::io_context*> loops, TcpTransportOptions options) {
  return net::make_transport(loops, std::move(options), net::NameResolver::system_look_up());
}

}  // namespace dht
