#include "old_election_rule.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <dht/transport.h>

#include "wire/control.h"
#include "wire/message_type.h"

namespace dht::testing::simulation {
namespace {

/// Larger messages carry a map or a report, and are costly to decode.
constexpr std::size_t kLargestDecodedBytes = 256;

class OldElectionRule final : public Transport {
 public:
  explicit OldElectionRule(Transport& inner) noexcept : inner_(inner) {}

  SendResult send(const Peer& peer, Lane lane, Frame frame) override {
    const bool is_call = lane == Lane::control && wire::MessageType{frame.type} == wire::MessageType::call;
    std::optional<wire::Call> call =
        is_call && frame.payload.size() <= kLargestDecodedBytes ? wire::decode_call(frame.payload) : std::nullopt;
    if (!call || !call->voter || !(is_old(call->node.id) || is_old(call->voter->voter)))
      return inner_.send(peer, lane, frame);
    call->voter->allows_early_election = false;
    const std::string payload = wire::encode(*call);
    return inner_.send(peer, lane, {frame.type, payload});
  }

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override {
    self_ = identity.node;
    inner_.start(identity, receiver);
  }
  void set_identity(const LocalIdentity& identity) override { inner_.set_identity(identity); }
  void set_least_protocol(std::uint16_t version) override { inner_.set_least_protocol(version); }
  std::uint16_t protocol_of(const Peer& peer, Lane lane) override {
    return lane == Lane::replication && is_old(peer.node) ? kWatchProtocol : inner_.protocol_of(peer, lane);
  }
  std::error_code reply(LinkId link, Frame frame) override {
    const bool is_looked_at = is_old(self_) && wire::MessageType{frame.type} == wire::MessageType::answer &&
                              frame.payload.size() <= kLargestDecodedBytes;
    std::optional<wire::Answer> answer = is_looked_at ? wire::decode_answer(frame.payload) : std::nullopt;
    if (!answer || answer->common_protocol == 0) return inner_.reply(link, frame);
    answer->common_protocol = 0;
    const std::string payload = wire::encode(*answer);
    return inner_.reply(link, {frame.type, payload});
  }
  bool has_room_for_reply(LinkId link, std::size_t bytes) override { return inner_.has_room_for_reply(link, bytes); }
  bool is_congested(const Peer& peer, Lane lane) override { return inner_.is_congested(peer, lane); }
  void disconnect(const Peer& peer) override { inner_.disconnect(peer); }
  void close_link(LinkId link) override { inner_.close_link(link); }
  void resolve(const Address& name, ResolveHandler handler) override { inner_.resolve(name, std::move(handler)); }
  void stop() override { inner_.stop(); }

 private:
  static bool is_old(NodeId node) noexcept { return node.value % 3 == 0; }

  Transport& inner_;
  NodeId self_{};
};

}  // namespace

std::shared_ptr<void> use_old_election_rule(const NewProcess& process) {
  auto transport = std::make_shared<OldElectionRule>(*process.parts.transport);
  process.parts.transport = transport.get();
  return transport;
}

}  // namespace dht::testing::simulation
