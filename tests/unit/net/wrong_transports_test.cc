// The transport checks refuse transports with one mistake each, and name the mistake.
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/memory_network.h>
#include <dht/testing/transport_checks.h>
#include <dht/transport_decorator.h>

namespace dht::testing::wrong_transports {
namespace {

enum class Mistake : std::uint8_t {
  send_forgets_rest,
  reply_forgets_rest,
  sends_twice,
  has_one_lane,
  ignores_node,
  always_unreachable,
  never_unreachable,
  reports_break_twice,
  reports_break_inline,
  keeps_older_connection,
  reuses_link_ids,
  hides_overload,
};

class WrongReceiver final : public TransportReceiverDecorator {
 public:
  WrongReceiver(TransportReceiver& receiver, Mistake mistake)
      : TransportReceiverDecorator(&receiver), mistake_(mistake) {}

  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override {
    if (mistake_ == Mistake::always_unreachable && reason == Errc::outcome_unknown) reason = Errc::unreachable;
    if (mistake_ == Mistake::never_unreachable && reason == Errc::unreachable) reason = Errc::outcome_unknown;
    if (mistake_ == Mistake::reports_break_twice) inner().on_broken(peer, lane, connection, reason);
    inner().on_broken(peer, lane, connection, reason);
  }
  void on_request(const LinkInfo& from, Frame frame) override {
    LinkInfo told = from;
    if (mistake_ == Mistake::reuses_link_ids) told.link = 1;
    inner().on_request(told, frame);
  }

 private:
  const Mistake mistake_;
};

class WrongTransport final : public TransportDecorator {
 public:
  WrongTransport(std::unique_ptr<Transport> right, Mistake mistake)
      : TransportDecorator(std::move(right)), mistake_(mistake) {}

  void start(const LocalIdentity& identity, TransportReceiver& receiver) override {
    LocalIdentity told = identity;
    // The network then takes each transport for another node.
    if (mistake_ == Mistake::keeps_older_connection) told.node = NodeId{identity.address.port};
    inner().start(told, receiver_.emplace(receiver, mistake_));
  }
  SendResult send(const Peer& peer, Lane lane, Frame frame) override {
    Peer to = peer;
    if (mistake_ == Mistake::ignores_node || mistake_ == Mistake::keeps_older_connection) to.node = {};
    if (mistake_ == Mistake::send_forgets_rest) frame.rest = nullptr;
    if (mistake_ == Mistake::has_one_lane) lane = Lane::control;
    if (mistake_ == Mistake::sends_twice) inner().send(to, lane, frame);
    const SendResult sent = inner().send(to, lane, frame);
    return mistake_ == Mistake::hides_overload && sent.error ? SendResult{.connection = 1} : sent;
  }
  std::error_code reply(LinkId link, Frame frame) override {
    if (mistake_ == Mistake::reply_forgets_rest) frame.rest = nullptr;
    return inner().reply(link, frame);
  }
  void disconnect(const Peer& peer) override {
    inner().disconnect(peer);
    if (mistake_ == Mistake::reports_break_inline) receiver_->on_broken(peer, Lane::request, 1, Errc::outcome_unknown);
  }

 private:
  const Mistake mistake_;
  std::optional<WrongReceiver> receiver_;
};

class WrongSubject final : public TransportSubject {
 public:
  explicit WrongSubject(Mistake mistake) : mistake_(mistake) {}

  Endpoint make_transport() override {
    const Address address = unused_address();
    return {std::make_unique<WrongTransport>(network_.make_transport(address), mistake_), address};
  }
  Address unused_address() override { return {"memory", ++last_port_}; }
  std::size_t max_queue_bytes() const override { return 65'536; }
  bool run_until(const std::function<bool()>& condition) override { return timeline_.run_until(condition); }

 private:
  const Mistake mistake_;
  Timeline timeline_;
  MemoryNetwork network_{timeline_, 1, {.max_queued_bytes = max_queue_bytes()}};
  std::uint16_t last_port_ = 0;
};

/// Runs the check whose name contains `name`.
void check_finding(Mistake mistake, std::string_view name, std::string_view expected) {
  std::string found;
  for (const TransportCheck& check : transport_checks()) {
    if (check.name.find(name) == std::string_view::npos) continue;
    WrongSubject subject(mistake);
    found += check.run(subject).value_or("passed");
  }
  CHECK_MESSAGE(found.find(expected) != std::string::npos, name << ": " << found);
}

TEST_CASE("the transport checks refuse wrong transports") {
  using enum Mistake;
  check_finding(send_forgets_rest, "shared bytes", "`send` does not append");
  check_finding(reply_forgets_rest, "shared bytes", "`reply` does not append");
  check_finding(sends_twice, "order sent", "repeated");
  check_finding(has_one_lane, "per lane", "two lanes share");
  check_finding(ignores_node, "another node", "calls of `on_broken`: expected 1, got 0");
  for (const char* name : {"acceptor stops", "disconnect", "close_link", "older one", "does not fit"})
    check_finding(always_unreachable, name, "must report Errc::outcome_unknown");
  check_finding(never_unreachable, "as unreachable", "as Errc::unreachable");
  check_finding(reports_break_twice, "acceptor stops", "called twice");
  check_finding(reports_break_inline, "disconnect", "inside a call");
  check_finding(keeps_older_connection, "older one", "before `on_link_closed`");
  check_finding(reuses_link_ids, "after a break", "LinkId");
  check_finding(hides_overload, "full queue", "far above");
}

}  // namespace
}  // namespace dht::testing::wrong_transports
