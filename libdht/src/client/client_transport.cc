// The Transport of a client over TCP: at most one connection to each address. It accepts none.
#include "client/client_transport.h"

#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <stdexcept>
#include <utility>
#include <vector>

#include <dht/asio.h>
#include <dht/client.h>

#include "base/fork_guard.h"
#include "base/url_scheme.h"
#include "client/client_connection.h"
#include "client/upgrade.h"
#include "net/loop_watch.h"

namespace dht {
namespace client {
namespace {

/// True if the token would travel in plain text, although the user has not chosen that.
bool must_stay_local(const ClientOptions& options) {
  return !options.token.empty() && !options.tls && !base::has_http_scheme(options.servers);
}

void check_token_is_protected(const ClientOptions& options) {
  if (!must_stay_local(options)) return;
  for (const NamedAddress& server : parse_peer_list(options.servers).value_or(std::vector<NamedAddress>())) {
    if (is_loopback_host(server.address.host)) continue;
    throw std::invalid_argument("the token would travel to " + to_string(server.address) +
                                " in plain text. Set ClientOptions::tls, or write http:// before the address");
  }
}

class ClientTransport final : public TcpClientTransport, public base::KeptAfterFork<ClientTransport> {
 public:
  ClientTransport(asio::io_context& loop, const ClientOptions& options)
      : loop_(loop),
        context_(std::make_shared<ConnectionContext>()),
        watch_(loop, [this] { stop(); }),
        rotation_(std::random_device()()) {
    context_->token = checked_token(options.token);
    context_->tls = options.tls;
    stays_local_ = must_stay_local(options);
    // The dispatcher counts only requests that have not ended, and a queue may also have others.
    context_->max_queue_bytes = std::max(options.max_request_bytes, queue_bytes_for(0));
  }
  ~ClientTransport() override { stop(); }
  ClientTransport(const ClientTransport&) = delete;
  ClientTransport& operator=(const ClientTransport&) = delete;

  bool has_tls() const noexcept override { return context_->tls != nullptr; }

  void start(const LocalIdentity& /*identity*/, TransportReceiver& receiver) override { context_->gate.open(receiver); }

  SendResult send(const Peer& peer, Lane /*lane*/, Frame frame) override {
    if (frame.size() > kMaxFramePayload) return {Errc::too_large};
    // A local server may name members on other machines. It then forwards their requests.
    if (stays_local_ && !is_loopback_host(peer.address.host)) return {Errc::unreachable};
    const std::lock_guard lock(mutex_);
    if (is_stopped_) return {Errc::stopped};
    std::shared_ptr<ClientConnection>& connection = connections_[peer.address];
    auto queued = connection ? connection->enqueue(frame) : ClientConnection::Queued::ended;
    if (queued == ClientConnection::Queued::ended) {
      connection = std::make_shared<ClientConnection>(context_, loop_, peer, ++last_id_, rotation_());
      queued = connection->enqueue(frame);
      connection->start();
    }
    return queued == ClientConnection::Queued::yes ? SendResult{{}, connection->id()} : SendResult{Errc::overloaded};
  }

  /// Does not send the queued frames, because a client disconnects only when it waits for no reply.
  void disconnect(const Peer& peer) override {
    const std::lock_guard lock(mutex_);
    if (const auto connection = connections_.extract(peer.address)) connection.mapped()->close();
  }

  void stop() override {
    context_->gate.close();
    context_->resolver.stop();
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
    for (const auto& [address, connection] : std::exchange(connections_, {}))
      connection->close();
  }

  void set_identity(const LocalIdentity& /*identity*/) override {}
  std::error_code reply(LinkId /*link*/, Frame /*frame*/) override { return {}; }
  void close_link(LinkId /*link*/) override {}

 private:
  asio::io_context& loop_;
  const std::shared_ptr<ConnectionContext> context_;
  const net::LoopWatch watch_;
  bool stays_local_ = false;
  std::mutex mutex_;  // guards the members below
  std::map<Address, std::shared_ptr<ClientConnection>> connections_;
  ConnectionId last_id_ = 0;
  std::minstd_rand rotation_;
  bool is_stopped_ = false;
};

}  // namespace

}  // namespace client

std::unique_ptr<Transport> make_client_transport(asio::io_context& loop, const ClientOptions& options) {
  auto transport = std::make_unique<client::ClientTransport>(loop, options);
  client::check_schemes(options.servers, *transport);
  client::check_token_is_protected(options);
  return transport;
}

}  // namespace dht
