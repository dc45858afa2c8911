// Runs the transport checks, and checks what the library's transports promise beyond them. `Party` also serves the
// tests of TCP.
//
// Use: TEST_CASE("...") { SomeWorld world; check_transport_contract(world); }
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/function.h>
#include <dht/testing/transport_checks.h>

namespace dht::testing {

/// Makes the transports of one implementation, and runs them. Thread rule: one thread.
class TransportWorld : public TransportSubject {
 public:
  /// How many bytes each connection of these transports may queue.
  static constexpr std::size_t kMaxQueueBytes = 64 * 1024;

  std::size_t max_queue_bytes() const override { return kMaxQueueBytes; }
};

/// One call that a receiver got. The comments say which kinds set a member.
struct Event {
  enum class Kind : std::uint8_t { request, reply, broken, link_closed };
  Kind kind = Kind::request;
  LinkInfo link{};  ///< request, link_closed
  Peer peer{};      ///< reply, broken
  Lane lane = Lane::control;
  ConnectionId connection = 0;  ///< broken
  std::error_code reason{};     ///< broken
  std::uint16_t type = 0;
  std::string payload{};
};

class Recorder : public TransportReceiver {
 public:
  void on_request(const LinkInfo& from, Frame frame) override {
    events.push_back({.kind = Event::Kind::request,
                      .link = from,
                      .lane = from.lane,
                      .type = frame.type,
                      .payload = std::string(frame.payload)});
  }
  void on_reply(const Peer& peer, Lane lane, Frame frame) override {
    events.push_back({.kind = Event::Kind::reply,
                      .peer = peer,
                      .lane = lane,
                      .type = frame.type,
                      .payload = std::string(frame.payload)});
  }
  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override {
    events.push_back(
        {.kind = Event::Kind::broken, .peer = peer, .lane = lane, .connection = connection, .reason = reason});
    if (when_broken) when_broken();
  }
  void on_link_closed(const LinkInfo& link) override {
    events.push_back({.kind = Event::Kind::link_closed, .link = link, .lane = link.lane});
  }

  std::size_t count(Event::Kind kind) const {
    return static_cast<std::size_t>(
        std::count_if(events.begin(), events.end(), [&](const Event& event) { return event.kind == kind; }));
  }
  std::vector<Event> all(Event::Kind kind) const {
    std::vector<Event> found;
    for (const Event& event : events) {
      if (event.kind == kind) found.push_back(event);
    }
    return found;
  }

  /// The requests of that lane, as pointers into `events`.
  std::vector<const Event*> all_of(Lane lane) const {
    std::vector<const Event*> found;
    for (const Event& event : events) {
      if (event.kind == Event::Kind::request && event.lane == lane) found.push_back(&event);
    }
    return found;
  }

  std::vector<Event> events;
  Function<void()> when_broken{};  ///< called inside on_broken
};

/// A transport that is running, with its receiver.
class Party {
 public:
  Party(TransportWorld& world, NodeId node, ClusterId cluster = ClusterId{7}) : made_(world.make_transport()) {
    identity = {node, cluster, made_.address};
    made_.transport->start(identity, heard);
  }
  ~Party() { made_.transport->stop(); }
  Party(const Party&) = delete;
  Party& operator=(const Party&) = delete;

  Transport& transport() { return *made_.transport; }
  /// The name under which others send to this transport.
  Peer peer() const { return {identity.address, identity.cluster, identity.node}; }

  LocalIdentity identity;
  Recorder heard;

 private:
  TransportWorld::Endpoint made_;
};

namespace contract {

using Kind = Event::Kind;
inline constexpr NodeId kAnna{1};
inline constexpr NodeId kBert{2};

/// Sends the frame again and again until it is accepted. Returns false if that takes too long.
inline bool send_in_the_end(TransportWorld& world, Party& from, const Peer& to, Lane lane, Frame frame,
                            SendResult& sent) {
  return world.run_until([&] {
    sent = from.transport().send(to, lane, frame);
    return !sent.error;
  });
}

inline void pause_after_failure(TransportWorld& world) {
  Party anna(world, kAnna);
  const Peer nobody{world.unused_address(), ClusterId{7}, kBert};
  const SendResult first = anna.transport().send(nobody, Lane::control, {5, ""});
  SendResult refused;
  anna.heard.when_broken = [&] { refused = anna.transport().send(nobody, Lane::control, {5, ""}); };
  REQUIRE(world.run_until([&] { return anna.heard.count(Kind::broken) == 1; }));
  CHECK(refused.error == Errc::unreachable);
  CHECK(refused.connection == 0);
  SendResult second;
  REQUIRE(send_in_the_end(world, anna, nobody, Lane::control, {5, ""}, second));
  CHECK(second.connection > first.connection);
}

inline void overload(TransportWorld& world) {
  Party anna(world, kAnna);
  Party bert(world, kBert);
  const std::string payload(1000, 'x');
  std::size_t accepted = 0;
  while (!anna.transport().send(bert.peer(), Lane::request, {5, payload}).error)
    ++accepted;
  CHECK(accepted * payload.size() <= TransportWorld::kMaxQueueBytes);
  CHECK((accepted + 2) * payload.size() >= TransportWorld::kMaxQueueBytes / 2);
}

}  // namespace contract

/// To be called from a test case, with a world made in that test case.
inline void check_transport_contract(TransportWorld& world) {
  for (const TransportCheck& check : transport_checks()) {
    SUBCASE(std::string(check.name).c_str()) {
      const std::optional<std::string> wrong = check.run(world);
      CHECK_MESSAGE(!wrong, wrong.value_or(""));
    }
  }
  SUBCASE("after a failure frames are refused for a while") { contract::pause_after_failure(world); }
  SUBCASE("a queue never exceeds its limit") { contract::overload(world); }
}

}  // namespace dht::testing
