#include "client_port.h"

#include <string>
#include <string_view>

#include <dht/detail/node_hooks.h>

#include "client_server/request_server.h"

namespace dht::testing {

class ClientPort::Connection final : public client::RequestHost, public std::enable_shared_from_this<Connection> {
 public:
  Connection(ClientPort& port, LinkId link) : port_(port), link_(link) {}

  void handle(Frame frame) {
    server_.handle({&frame, 1});
    send_replies();
  }
  void on_closed() { server_.stop(); }

  Table& table() override { return *port_.node_; }
  ClusterMapPtr map() override { return port_.node_->map(); }
  NodeId node_id() override { return port_.node_->id(); }
  detail::OutcomeFinder* outcome_finder(std::string_view /*key*/) override {
    return &detail::NodeHooks::outcome_finder(*port_.node_);
  }
  wire::ServerState state() override {
    using enum wire::ServerState;
    const Node& node = *port_.node_;
    if (!node.has_cluster()) return no_cluster;
    if (node.has_left()) return has_left;
    return node.is_ready() ? ready : not_ready;
  }
  std::shared_ptr<RequestHost> share() override { return shared_from_this(); }
  bool runs_here() const noexcept override { return true; }
  /// The process's scheduler drops the task if the process ends before.
  void post(Function<void()> task) override {
    port_.scheduler_.post([self = shared_from_this(), task = std::move(task)]() mutable {
      task();
      self->send_replies();
    });
  }

 private:
  void send_replies() {
    const std::string replies = std::exchange(output_, {});
    std::string_view rest = replies;
    while (const auto frame = wire::take_client_frame(rest))
      static_cast<void>(port_.inner().reply(link_, *frame));
    if (server_.has_said_goodbye()) port_.inner().close_link(link_);
  }

  ClientPort& port_;
  const LinkId link_;
  std::string output_;
  client::RequestServer server_{*this, output_};
};

void ClientPort::stop() {
  inner().stop();
  // A subscription's waiting request keeps its connection alive until it is closed.
  for (const auto& [link, connection] : std::exchange(connections_, {}))
    connection->on_closed();
}

void ClientPort::on_request(const LinkInfo& from, Frame frame) {
  if (from.cluster || from.lane != Lane::request) return receiver_->on_request(from, frame);
  std::shared_ptr<Connection>& known = connections_[from.link];
  if (!known) known = std::make_shared<Connection>(*this, from.link);
  std::shared_ptr(known)->handle(frame);
}

void ClientPort::on_link_closed(const LinkInfo& link) {
  const auto connection = connections_.extract(link.link);
  connection ? connection.mapped()->on_closed() : receiver_->on_link_closed(link);
}

}  // namespace dht::testing
