#include "tcp_backoff.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include <dht/transport_decorator.h>

#include "base/backoff.h"
#include "dice.h"

namespace dht::testing::simulation {
namespace {

class TcpBackoff final : public TransportDecorator, private TransportReceiver {
 public:
  TcpBackoff(Transport& inner, Scheduler& scheduler, Duration first_pause)
      : TransportDecorator(&inner),
        scheduler_(scheduler),
        least_(std::chrono::duration_cast<std::chrono::microseconds>(first_pause)),
        most_(std::min(least_ * kLargestGrowth, kLongestPause)) {}

  SendResult send(const Peer& peer, Lane lane, Frame frame) override {
    if (peer.is_guest()) return inner().send(peer, lane, frame);
    Attempts& attempts = attempts_[{peer, lane}];
    if (attempts.connection == 0 && scheduler_.now() < attempts.not_before) return {.error = Errc::unreachable};
    const SendResult result = inner().send(peer, lane, frame);
    if (!result.error && std::exchange(attempts.connection, result.connection) != result.connection)
      attempts.not_before = scheduler_.now() + least_;
    return result;
  }

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override {
    receiver_ = &receiver;
    inner().start(identity, *this);
  }

 private:
  // As the defaults of TcpTransportOptions.
  static constexpr int kLargestGrowth = 40;
  static constexpr std::chrono::microseconds kLongestPause = std::chrono::seconds(2);

  struct Attempts {
    ConnectionId connection = 0;
    std::uint32_t failures = 0;
    Instant not_before{Duration::min()};
  };

  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override {
    if (Attempts& attempts = attempts_[{peer, lane}]; attempts.connection == connection) {
      attempts.connection = 0;
      attempts.failures = reason == Errc::unreachable || reason == Errc::incompatible ? attempts.failures + 1 : 0;
      if (attempts.failures != 0)
        attempts.not_before =
            scheduler_.now() + base::backoff_delay(attempts.failures, least_, most_, scheduler_.random());
    }
    receiver_->on_broken(peer, lane, connection, reason);
  }
  void on_request(const LinkInfo& from, Frame frame) override {
    if (links_.insert(from.link).second) end_backoff(from.node);
    receiver_->on_request(from, frame);
  }
  void on_reply(const Peer& peer, Lane lane, Frame frame) override { receiver_->on_reply(peer, lane, frame); }
  void on_link_closed(const LinkInfo& link) override {
    links_.erase(link.link);
    receiver_->on_link_closed(link);
  }
  void end_backoff(NodeId node) {
    for (auto& [key, attempts] : attempts_) {
      if (key.first.node == node && attempts.failures != 0) attempts.not_before = {Duration::min()};
    }
  }

  Scheduler& scheduler_;
  const std::chrono::microseconds least_;
  const std::chrono::microseconds most_;
  TransportReceiver* receiver_ = nullptr;
  std::map<std::pair<Peer, Lane>, Attempts> attempts_;
  std::set<LinkId> links_;
};

}  // namespace

bool draws_tcp_backoff(std::uint64_t seed) { return Dice(seed ^ (std::uint64_t{5} << 59U)).percent(50); }

std::shared_ptr<void> use_tcp_backoff(const NewProcess& process, Duration first_pause) {
  auto transport = std::make_shared<TcpBackoff>(*process.parts.transport, process.scheduler, first_pause);
  process.parts.transport = transport.get();
  return transport;
}

}  // namespace dht::testing::simulation
