#include "membership/bootstrap/found_peers.h"

#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::testing {
namespace {

using cluster::FoundPeer;
using cluster::FoundPeers;

Address at(const std::string& host) { return {host, 1}; }

NodeRecord node(std::uint64_t id, bool is_durable = false) {
  return {.id = NodeId{id},
          .name = "n" + std::to_string(id),
          .address = at("host" + std::to_string(id)),
          .is_durable = is_durable};
}

FoundPeer seeker(std::uint64_t id) { return {.node = NodeId{id}, .seeker = node(id)}; }

FoundPeer member(std::uint64_t id, ClusterId cluster) {
  const NodeRecord self = node(id);
  return {.node = self.id,
          .map = std::make_shared<const ClusterMap>(
              found_cluster(cluster, {.partitions = 1}, self.id, self.name, self.address))};
}

/// A list with these names, each of which stands for the addresses beside it.
FoundPeers peers(const std::vector<std::pair<std::string, std::vector<std::string>>>& names, std::uint32_t expected) {
  std::vector<NamedAddress> list;
  for (const auto& [name, hosts] : names)
    list.push_back({.address = at(name)});
  FoundPeers found(node(1), list, expected);
  for (const auto& [name, hosts] : names) {
    std::vector<Address> addresses;
    for (const std::string& host : hosts)
      addresses.push_back(at(host));
    found.on_resolved(at(name), addresses, addresses.empty() ? "unknown" : "");
  }
  return found;
}

}  // namespace

TEST_CASE("founders answer behind more than half of the names, at more than half of the addresses") {
  FoundPeers list = peers({{"a", {"1"}}, {"b", {"2"}}, {"c", {"3"}}}, 0);
  list.on_answer(at("1"), seeker(1));
  CHECK_FALSE(list.is_quorum({NodeId{1}}));
  list.on_answer(at("2"), seeker(2));
  CHECK(list.is_quorum({NodeId{1}, NodeId{2}}));
  CHECK_FALSE(list.is_quorum({NodeId{1}, NodeId{3}}));
  CHECK_FALSE(list.is_complete());

  FoundPeers one_name = peers({{"all", {"1", "2", "3", "4"}}}, 2);
  one_name.on_answer(at("1"), seeker(1));
  one_name.on_answer(at("2"), seeker(2));
  CHECK_FALSE(one_name.is_quorum({NodeId{1}, NodeId{2}}));
  one_name.on_answer(at("3"), seeker(3));
  CHECK(one_name.is_quorum({NodeId{1}, NodeId{2}, NodeId{3}}));
}

TEST_CASE("a node with two addresses counts once, and a name that does not resolve counts as much as the others") {
  FoundPeers expecting = peers({{"all", {"1", "1b"}}}, 2);
  expecting.on_answer(at("1"), seeker(1));
  expecting.on_answer(at("1b"), seeker(1));
  CHECK_FALSE(expecting.is_quorum({NodeId{1}}));

  FoundPeers late = peers({{"a", {"1", "1b"}}, {"b", {"2", "2b"}}, {"c", {}}, {"d", {}}, {"e", {}}}, 0);
  for (const char* host : {"1", "1b"})
    late.on_answer(at(host), seeker(1));
  for (const char* host : {"2", "2b"})
    late.on_answer(at(host), seeker(2));
  CHECK_FALSE(late.is_quorum({NodeId{1}, NodeId{2}}));
}

TEST_CASE("nodes that answer at the IPv4 addresses of their names only are a quorum, and the list is complete") {
  FoundPeers list =
      peers({{"a", {"10.0.0.1", "fd::1"}}, {"b", {"10.0.0.2", "fd::2"}}, {"c", {"10.0.0.3", "fd::3"}}}, 0);
  list.on_answer(at("10.0.0.1"), seeker(1));
  CHECK_FALSE(list.is_quorum({NodeId{1}}));
  list.on_answer(at("10.0.0.2"), seeker(2));
  CHECK(list.is_quorum({NodeId{1}, NodeId{2}}));
  CHECK(list.view().needed == 2);
  CHECK_FALSE(list.is_complete());
  list.on_answer(at("fd::3"), seeker(3));
  CHECK(list.is_complete());

  FoundPeers table = peers({{"all", {"10.0.0.1", "10.0.0.2", "10.0.0.3", "fd::1", "fd::2", "fd::3"}}}, 2);
  table.on_answer(at("10.0.0.1"), seeker(1));
  table.on_answer(at("fd::1"), seeker(1));
  CHECK_FALSE(table.is_quorum({NodeId{1}}));
  table.on_answer(at("10.0.0.2"), seeker(2));
  CHECK(table.is_quorum({NodeId{1}, NodeId{2}}));

  // A name may have several IPv6 addresses for each node, or not yet all of them.
  FoundPeers uneven =
      peers({{"a", {"10.0.0.1", "fd::1", "fe::1"}}, {"b", {"10.0.0.2"}}, {"c", {"10.0.0.3", "fd::3", "fe::3"}}}, 0);
  uneven.on_answer(at("10.0.0.1"), seeker(1));
  CHECK_FALSE(uneven.is_quorum({NodeId{1}}));
  uneven.on_answer(at("10.0.0.2"), seeker(2));
  CHECK(uneven.is_quorum({NodeId{1}, NodeId{2}}));
  CHECK_FALSE(uneven.is_complete());
}

TEST_CASE("a node that its own list leaves out counts as one more name") {
  FoundPeers others = peers({{"b", {"2"}}, {"c", {"3"}}, {"d", {"4"}}}, 0);  // the list of node 1
  others.on_answer(at("2"), seeker(2));
  CHECK_FALSE(others.is_quorum({NodeId{1}, NodeId{2}}));
  others.on_answer(at("3"), seeker(3));
  CHECK(others.is_quorum({NodeId{1}, NodeId{2}, NodeId{3}}));
}

TEST_CASE("a list with one name founds nothing unless a number of nodes is expected") {
  CHECK_FALSE(peers({{"all", {"1", "2"}}}, 0).may_found());
  CHECK(peers({{"all", {"1", "2"}}}, 1).may_found());
  CHECK(peers({{"a", {"1"}}, {"b", {"2"}}}, 0).may_found());
}

TEST_CASE("what was found at an address is forgotten when no name stands for it any more") {
  FoundPeers list = peers({{"all", {"1", "2"}}}, 1);
  list.on_answer(at("1"), seeker(1));
  list.on_answer(at("2"), seeker(2));
  list.on_resolved(at("all"), {at("2")}, "");
  CHECK(list.seekers().size() == 1);
  CHECK(list.has_met(NodeId{1}));
  CHECK(list.is_behind_list(node(1)));
  list.on_silence(at("2"), "gone");
  CHECK(list.seekers().empty());
  CHECK(list.view().addresses.at(0).fault == "gone");
}

TEST_CASE("a member is gone if another process has its name and address, or if it is in another cluster") {
  const ClusterMap own = *member(9, ClusterId{1}).map;
  FoundPeers list = peers({{"a", {"1"}}, {"b", {"2"}}}, 0);
  CHECK_FALSE(list.is_gone(node(3), own));
  list.on_answer(at("1"), seeker(3));
  CHECK_FALSE(list.is_gone(node(3), own));  // it enters the cluster late
  FoundPeer successor = seeker(3);
  successor.node = NodeId{7};
  successor.seeker->id = NodeId{7};
  list.on_answer(at("1"), successor);
  CHECK(list.is_gone(node(3), own));
  CHECK_FALSE(list.is_gone(node(3, true), own));  // its data is on disk
  successor.seeker->name = "another";
  list.on_answer(at("1"), successor);
  CHECK_FALSE(list.is_gone(node(3), own));
  list.on_answer(at("2"), member(2, ClusterId{5}));
  CHECK(list.is_gone(node(2), own));
  list.on_answer(at("2"), member(2, ClusterId{1}));
  CHECK_FALSE(list.is_gone(node(2), own));
}

}  // namespace dht::testing
