#include "old_election_rule.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <dht/transport_decorator.h>

#include "wire/control.h"
#include "wire/message_type.h"

namespace dht::testing::simulation {
namespace {

/// Larger messages carry a map or a report, and are costly to decode.
constexpr std::size_t kLargestDecodedBytes = 256;

class OldElectionRule final : public TransportDecorator {
 public:
  explicit OldElectionRule(Transport& inner) noexcept : TransportDecorator(&inner) {}

  SendResult send(const Peer& peer, Lane lane, Frame frame) override {
    const bool is_call = lane == Lane::control && wire::MessageType{frame.type} == wire::MessageType::call;
    std::optional<wire::Call> call =
        is_call && frame.payload.size() <= kLargestDecodedBytes ? wire::decode_call(frame.payload) : std::nullopt;
    if (!call || !call->voter || !(is_old(call->node.id) || is_old(call->voter->voter)))
      return inner().send(peer, lane, frame);
    call->voter->allows_early_election = false;
    const std::string payload = wire::encode(*call);
    return inner().send(peer, lane, {frame.type, payload});
  }

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override {
    self_ = identity.node;
    inner().start(identity, receiver);
  }
  std::uint16_t protocol_of(const Peer& peer, Lane lane) override {
    return lane == Lane::replication && is_old(peer.node) ? kWatchProtocol : inner().protocol_of(peer, lane);
  }
  std::error_code reply(LinkId link, Frame frame) override {
    const bool is_looked_at = is_old(self_) && wire::MessageType{frame.type} == wire::MessageType::answer &&
                              frame.payload.size() <= kLargestDecodedBytes;
    std::optional<wire::Answer> answer = is_looked_at ? wire::decode_answer(frame.payload) : std::nullopt;
    if (!answer || answer->common_protocol == 0) return inner().reply(link, frame);
    answer->common_protocol = 0;
    const std::string payload = wire::encode(*answer);
    return inner().reply(link, {frame.type, payload});
  }

 private:
  static bool is_old(NodeId node) noexcept { return node.value % 3 == 0; }

  NodeId self_{};
};

}  // namespace

std::shared_ptr<void> use_old_election_rule(const NewProcess& process) {
  auto transport = std::make_shared<OldElectionRule>(*process.parts.transport);
  process.parts.transport = transport.get();
  return transport;
}

}  // namespace dht::testing::simulation
