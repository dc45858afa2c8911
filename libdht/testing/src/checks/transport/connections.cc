// Checks of how connections open, are refused and end.
#include "tester.h"

namespace dht::testing::checks::transport {
namespace {

void one_connection_per_lane(TransportTester&, Host& opener, Host& acceptor) {
  const ConnectionId first = opener.send(acceptor.peer(), Lane::request);
  require(opener.send(acceptor.peer(), Lane::request) == first, "two frames of one lane use different connections");
  require(opener.send(acceptor.peer(), Lane::control) != first, "two lanes share a ConnectionId");
}

/// Skips connections that have ended before `send` could return them.
const Received& await_break(Host& opener, ConnectionId connection) {
  for (std::size_t index = 0;; ++index) {
    const Received& broken = opener.await(Callback::on_broken, index);
    if (broken.connection == connection) return broken;
  }
}

void require_refusal(Host& opener, Host& acceptor, const Peer& wanted) {
  const Received& broken = await_break(opener, opener.send_with_retries(wanted, Lane::request));
  require(broken.reason == Errc::incompatible, "`on_broken` does not report a refusal as Errc::incompatible");
  require(broken.peer == wanted && broken.lane == Lane::request,
          "`on_broken` names another peer or lane than `send` did");
  require(acceptor.count(Callback::on_request) + acceptor.count(Callback::on_link_closed) == 0,
          "the acceptor's receiver was called for a refused connection");
}

void other_cluster_is_refused(TransportTester&, Host& opener, Host& acceptor) {
  require_refusal(opener, acceptor, {acceptor.peer().address, kOtherCluster, kAcceptor});
}

void other_node_is_refused(TransportTester&, Host& opener, Host& acceptor) {
  require_refusal(opener, acceptor, {acceptor.peer().address, kOwnCluster, NodeId{99}});
}

void identity_changes(TransportTester&, Host& opener, Host& acceptor) {
  const Peer former = acceptor.peer();
  opener.send(former, Lane::control);
  const LinkId link = acceptor.await(Callback::on_request).link.link;
  acceptor.set_identity(kAcceptor, kOtherCluster);
  opener.send(former, Lane::control);
  require(acceptor.await(Callback::on_request, 1).link.link == link, "`set_identity` has closed a connection");
  opener.send(acceptor.peer(), Lane::request);
  acceptor.await(Callback::on_request, 2);
}

void require_unreachable(Host& opener, ConnectionId connection) {
  require(await_break(opener, connection).reason == Errc::unreachable,
          "`on_broken` does not report a failed connect as Errc::unreachable");
}

void failed_connect_is_retried(TransportTester& tester, Host& opener, Host&) {
  const Peer nobody{tester.subject().unused_address(), kOwnCluster, kAcceptor};
  // The connect may fail on another thread before `send` has queued its frame.
  const ConnectionId first = opener.send_with_retries(nobody, Lane::control);
  require_unreachable(opener, first);
  const ConnectionId second = opener.send_with_retries(nobody, Lane::control);
  require(second != first, "a ConnectionId is reused");
  require_unreachable(opener, second);
}

void guest_has_no_backoff(TransportTester& tester, Host& opener, Host&) {
  const Peer nobody{tester.subject().unused_address()};
  for (int attempt = 0; attempt < 3; ++attempt) {
    const std::error_code reason = await_break(opener, opener.send(nobody, Lane::control)).reason;
    require(reason == Errc::unreachable || reason == std::errc::connection_refused,
            "`on_broken` reports a guest's failed connect neither as Errc::unreachable nor as a refused connection");
  }
  opener.retry_after_next_break();
  opener.send(nobody, Lane::control);
  opener.await(Callback::on_broken, 4);
}

void acceptor_stops(TransportTester&, Host& opener, Host& acceptor) {
  const ConnectionId connection = opener.send(acceptor.peer(), Lane::request);
  acceptor.await(Callback::on_request);
  acceptor.stop();
  await_break_after_delivery(opener, connection);
}

void opener_stops(TransportTester&, Host& opener, Host& acceptor) {
  opener.send(acceptor.peer(), Lane::request);
  const LinkId link = acceptor.await(Callback::on_request).link.link;
  opener.stop();
  require(acceptor.await(Callback::on_link_closed).link.link == link, "`on_link_closed` names another link");
  require(!acceptor.try_reply(link), "`reply` on a closed link returns an error instead of dropping the frame");
  require(opener.try_send(acceptor.peer(), Lane::request).error == Errc::stopped,
          "`send` after `stop` does not return Errc::stopped");
}

void disconnect_flushes(TransportTester&, Host& opener, Host& acceptor) {
  ConnectionId connection = 0;
  for (std::uint16_t number = 0; number < 100; ++number)
    connection = opener.send(acceptor.peer(), Lane::request, {number, "queued"});
  opener.call([&](Transport& transport) { transport.disconnect(acceptor.peer()); });
  acceptor.await(Callback::on_link_closed);
  require(acceptor.count(Callback::on_request) == 100, "`disconnect` has dropped queued frames");
  await_break_after_delivery(opener, connection);
}

void close_link_flushes(TransportTester&, Host& opener, Host& acceptor) {
  const ConnectionId connection = opener.send(acceptor.peer(), Lane::request);
  const LinkId link = acceptor.await(Callback::on_request).link.link;
  for (std::uint16_t number = 0; number < 100; ++number)
    acceptor.reply(link, {number, "queued"});
  acceptor.call([link](Transport& transport) { transport.close_link(link); });
  require(await_break_after_delivery(opener, connection).order == 100,
          "the queued replies have not all arrived before `on_broken`");
  acceptor.await(Callback::on_link_closed);
}

void next_send_reconnects(TransportTester&, Host& opener, Host& acceptor) {
  const ConnectionId first = opener.send(acceptor.peer(), Lane::request, {1, "first"});
  opener.call([&](Transport& transport) { transport.disconnect(acceptor.peer()); });
  opener.await(Callback::on_broken);
  const LinkId link = acceptor.await(Callback::on_request).link.link;
  require(opener.send_with_retries(acceptor.peer(), Lane::request, {1, "second"}) != first, "a ConnectionId is reused");
  const Received& request = acceptor.await(Callback::on_request, 1);
  require(request.payload == "second", "a frame of a broken connection was sent again");
  require(request.link.link != link, "a LinkId is reused");
}

void newer_connection_replaces(TransportTester& tester, Host& opener, Host& acceptor) {
  const ConnectionId connection = opener.send(acceptor.peer(), Lane::replication);
  const LinkId older = acceptor.await(Callback::on_request).link.link;
  opener.send(acceptor.peer(), Lane::control);
  tester.start(NodeId{3}).send(acceptor.peer(), Lane::replication);
  acceptor.await(Callback::on_request, 2);
  tester.start(kOpener).send(acceptor.peer(), Lane::replication);
  const Received& newer = acceptor.await(Callback::on_request, 3);
  require(acceptor.count(Callback::on_link_closed) != 0 && acceptor.await(Callback::on_link_closed).order < newer.order,
          "a new connection has delivered a frame before `on_link_closed` for the older one of its node and lane");
  require(await_break_after_delivery(opener, connection).lane == Lane::replication, "`on_broken` names another lane");
  require(acceptor.await(Callback::on_link_closed).lane == Lane::replication, "`on_link_closed` names another lane");
  require(acceptor.count(Callback::on_link_closed) == 1 && acceptor.await(Callback::on_link_closed).link.link == older,
          "a new connection has closed one of another node or lane");
}

void guests_replace_nothing(TransportTester& tester, Host& opener, Host& acceptor) {
  Host& same_node = tester.start(kOpener);
  opener.send(acceptor.guest_peer(), Lane::control);
  acceptor.await(Callback::on_request);
  opener.send(acceptor.peer(), Lane::control);
  acceptor.await(Callback::on_request, 1);
  same_node.send(acceptor.guest_peer(), Lane::control);
  acceptor.await(Callback::on_request, 2);
  require(acceptor.count(Callback::on_link_closed) == 0, "a guest connection has replaced another, or was replaced");
  for (std::size_t index = 0; index < 3; ++index)
    acceptor.reply(acceptor.await(Callback::on_request, index).link.link);
  opener.await(Callback::on_reply, 1);
  same_node.await(Callback::on_reply);
}

}  // namespace

std::span<const TransportCheck> connection_checks() {
  static constexpr TransportCheck kChecks[] = {
      {"a peer has one connection per lane", run_pair<one_connection_per_lane>},
      {"a connection for another cluster is refused", run_pair<other_cluster_is_refused>},
      {"a connection for another node is refused", run_pair<other_node_is_refused>},
      {"a new identity applies only to new connections", run_pair<identity_changes>},
      {"a failed connect is reported as unreachable, and a later send tries again",
       run_pair<failed_connect_is_retried>},
      {"a guest may try again at once after a failed connect", run_pair<guest_has_no_backoff>},
      {"when the acceptor stops, the opener is told", run_pair<acceptor_stops>},
      {"when the opener stops, the acceptor is told", run_pair<opener_stops>},
      {"disconnect sends the queued frames first", run_pair<disconnect_flushes>},
      {"close_link sends the queued replies first", run_pair<close_link_flushes>},
      {"the next send after a break opens a new connection", run_pair<next_send_reconnects>},
      {"a new connection closes the older one of its node and lane first", run_pair<newer_connection_replaces>},
      {"guest connections stay open beside other connections of their node", run_pair<guests_replace_nothing>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks::transport
