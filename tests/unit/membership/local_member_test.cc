// LocalMember: at which address a node looks for the others.
#include "membership/member/local_member.h"

#include <memory>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>
#include <dht/testing/memory_network.h>

#include "../map/maps.h"
#include "membership/member/survey.h"

namespace dht::testing {
namespace {

/// Tells a member which of its calls have failed.
struct Receiver final : TransportReceiver {
  explicit Receiver(cluster::LocalMember& its_member) : member(its_member) {}
  void on_request(const LinkInfo&, Frame) override {}
  void on_reply(const Peer&, Lane, Frame) override {}
  void on_broken(const Peer&, Lane, ConnectionId connection, std::error_code reason) override {
    member.calls().on_broken(connection, reason);
  }
  void on_link_closed(const LinkInfo&) override {}
  cluster::LocalMember& member;
};

}  // namespace

TEST_CASE("a node that leaves forgets which addresses the former members have told") {
  ManualScheduler scheduler;
  MemoryNetwork network(scheduler.timeline());
  const NodeRecord self = node_record(1);
  const auto transport = network.make_transport(self.address);
  const ClusterMap map = even_map(3, 8);
  const NodeId other{2};
  const Address listed = map.find(other)->address;
  const Address told{"elsewhere", 9876};
  const cluster::StoredMembership past{
      .id = self.id, .map = std::make_shared<const ClusterMap>(map), .voter = agreement::newcomer_to(map)};
  cluster::LocalMember member({.id = self.id, .name = self.name, .address = self.address, .past = past}, scheduler,
                              *transport);

  member.addresses().note_address(other, told);
  CHECK(member.addresses().peer_of(map, other).address == told);
  member.become(
      std::make_shared<const ClusterMap>(found_cluster(ClusterId{99}, map.settings, self.id, self.name, self.address)));
  CHECK(member.addresses().peer_of(map, other).address == listed);
}

TEST_CASE("the told address of a node counts for every map, and alternates with the map's address if it is silent") {
  ManualScheduler scheduler;
  MemoryNetwork network(scheduler.timeline());
  const NodeRecord self = node_record(1);
  const auto transport = network.make_transport(self.address);
  const ClusterMap map = even_map(3, 8);
  const NodeId other{2};
  const cluster::StoredMembership past{
      .id = self.id, .map = std::make_shared<const ClusterMap>(map), .voter = agreement::newcomer_to(map)};
  cluster::LocalMember member({.id = self.id, .name = self.name, .address = self.address, .past = past}, scheduler,
                              *transport);
  Receiver receiver(member);
  transport->start({self.id, map.cluster, self.address}, receiver);
  member.addresses().note_address(other, {"told", 9876});
  // A proposed map has the address at which the node was before its last move.
  ClusterMap proposed = map;
  proposed.nodes.edit(proposed.index_of(other)).address = {"between", 9876};
  for (const char* expected : {"told", "between", "told"}) {
    const Peer peer = member.addresses().peer_of(proposed, other);
    CHECK(peer.address.host == expected);
    bool is_silent = false;
    member.calls().call(peer, member.make_call(wire::CallKind::hello), std::chrono::seconds(1),
                        [&](std::error_code error, const wire::Answer&) { is_silent = bool(error); });
    scheduler.timeline().run_for(std::chrono::seconds(2));
    CHECK(is_silent);
  }
  transport->stop();
}

TEST_CASE("a survey ends once after its last answer, and tells nothing after a cancel or a stop") {
  ManualScheduler scheduler;
  MemoryNetwork network(scheduler.timeline());
  const NodeRecord self = node_record(1);
  const auto transport = network.make_transport(self.address);
  cluster::LocalMember member({.id = self.id, .name = self.name, .address = self.address}, scheduler, *transport);
  Receiver receiver(member);
  transport->start({self.id, member.map()->cluster, self.address}, receiver);
  cluster::Survey survey(member);
  const Address absent{"absent", 9876};
  std::string seen;
  const auto ask_twice = [&] {
    for (int i = 0; i < 2; ++i)
      survey.greet(absent, std::chrono::seconds(1), [&](const auto& greeting) { seen += greeting.error ? "-" : "+"; });
    survey.when_done([&] { seen += "."; });
  };
  ask_twice();
  CHECK(survey.is_greeting(absent));
  survey.cancel();
  CHECK(survey.is_done());
  ask_twice();
  scheduler.timeline().run_for(std::chrono::seconds(2));
  CHECK(seen == "--.");
  ask_twice();
  member.stop();
  scheduler.timeline().run_for(std::chrono::seconds(2));
  CHECK(seen == "--.");
  transport->stop();
}

}  // namespace dht::testing
