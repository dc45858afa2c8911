// Checks of what arrives over a working connection.
#include <chrono>
#include <future>

#include "tester.h"

namespace dht::testing::checks::transport {
namespace {

void requests_keep_order(TransportTester&, Host& opener, Host& acceptor) {
  constexpr std::uint16_t kFrames = 300;
  for (std::uint16_t number = 0; number < kFrames; ++number) {
    for (const Lane lane : {Lane::control, Lane::request, Lane::replication})
      opener.send(acceptor.peer(), lane, {number, std::to_string(number)});
  }
  std::array<std::uint16_t, kLanes> next{};
  for (std::size_t index = 0; index < kFrames * kLanes; ++index) {
    const Received& request = acceptor.await(Callback::on_request, index);
    const std::uint16_t number = next.at(static_cast<std::size_t>(request.lane))++;
    require(request.type == number, "a frame is lost, repeated, out of order or on another lane");
    require(request.payload == std::to_string(number), "a payload has changed; `send` must copy it");
  }
  require(opener.count(Callback::on_reply) + opener.count(Callback::on_broken) == 0,
          "the opener's receiver was called without a cause");
}

void replies_keep_order(TransportTester&, Host& opener, Host& acceptor) {
  opener.send(acceptor.peer(), Lane::request);
  const LinkId link = acceptor.await(Callback::on_request).link.link;
  for (std::uint16_t number = 0; number < 100; ++number)
    acceptor.reply(link, {number, std::to_string(number)});
  for (std::uint16_t number = 0; number < 100; ++number) {
    const Received& reply = opener.await(Callback::on_reply, number);
    require(reply.type == number, "a reply is lost, repeated or out of order");
    require(reply.payload == std::to_string(number), "a payload has changed; `reply` must copy it");
    require(reply.peer == acceptor.peer() && reply.lane == Lane::request,
            "`on_reply` names another peer or lane than `send` did");
  }
}

void request_names_opener(TransportTester&, Host& opener, Host& acceptor) {
  opener.set_identity(kOpener, kOtherCluster);
  opener.send(acceptor.peer(), Lane::replication);
  const LinkInfo link = acceptor.await(Callback::on_request).link;
  require(link.node == kOpener, "`LinkInfo::node` is not the opener");
  require(link.cluster == kOwnCluster, "`LinkInfo::cluster` is not the cluster that the opener wants to reach");
  require(link.lane == Lane::replication, "`LinkInfo::lane` is not the lane of `send`");
  opener.send(acceptor.guest_peer(), Lane::control);
  require(!acceptor.await(Callback::on_request, 1).link.cluster, "`LinkInfo::cluster` of a guest is not zero");
}

void shared_bytes_follow_payload(TransportTester&, Host& opener, Host& acceptor) {
  std::size_t index = 0;
  for (const std::size_t size : {std::size_t{0}, std::size_t{5}, kLeastSharedBytes}) {
    // Only the transport keeps the owner after the call.
    const auto with_frame = [size](const std::function<void(Frame)>& action) {
      const auto bytes = std::make_shared<const std::string>(size, 'r');
      const SharedBytes rest = size == 0 ? SharedBytes{} : SharedBytes{bytes, *bytes};
      action({1, size == 0 ? "" : "front", &rest});
    };
    const std::string whole = size == 0 ? "" : "front" + std::string(size, 'r');
    const auto lane = static_cast<Lane>(index);  // each frame finds an empty queue
    with_frame([&](Frame frame) { opener.send(acceptor.peer(), lane, frame); });
    const Received& request = acceptor.await(Callback::on_request, index);
    require(request.payload == whole, "`send` does not append `Frame::rest` to the payload");
    with_frame([&](Frame frame) { acceptor.reply(request.link.link, frame); });
    require(opener.await(Callback::on_reply, index++).payload == whole,
            "`reply` does not append `Frame::rest` to the payload");
  }
}

void resolved_address_works(TransportTester& tester, Host& opener, Host& acceptor) {
  std::promise<std::vector<Address>> promise;
  std::future<std::vector<Address>> result = promise.get_future();
  opener.call([&](Transport& transport) {
    transport.resolve(acceptor.peer().address,
                      [done = std::move(promise)](std::error_code error, const std::vector<Address>& found) mutable {
                        done.set_value(error ? std::vector<Address>() : found);
                      });
  });
  require(
      tester.subject().run_until([&] { return result.wait_for(std::chrono::seconds(0)) == std::future_status::ready; }),
      "`resolve` has not called its handler");
  const std::vector<Address> addresses = result.get();
  require(!addresses.empty(), "`resolve` finds no address for a running transport");
  opener.send({addresses.front()}, Lane::control);
  acceptor.await(Callback::on_request);
}

}  // namespace

std::span<const TransportCheck> frame_checks() {
  static constexpr TransportCheck kChecks[] = {
      {"frames of one lane arrive in the order sent", run_pair<requests_keep_order>},
      {"replies return over the connection of the request, in order", run_pair<replies_keep_order>},
      {"a request names its opener, cluster and lane", run_pair<request_names_opener>},
      {"the shared bytes of a frame follow its payload", run_pair<shared_bytes_follow_payload>},
      {"a node is reachable at its resolved address", run_pair<resolved_address_works>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks::transport
