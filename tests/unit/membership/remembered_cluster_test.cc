// The contents of a member file: its text, whose it is, and which addresses it keeps.
#include "membership/store/remembered_cluster.h"

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::testing::remembered_cluster_test {
namespace {

using cluster::FileClaim;
using cluster::RememberedCluster;

Address address_of(std::uint16_t port) { return {"host", port}; }

/// The owner has port 1.
ClusterMap map_with(const std::vector<NodeRecord>& others, ClusterId table = ClusterId{5}) {
  std::vector<NodeRecord> nodes{{.id = NodeId{1}, .address = address_of(1), .state = NodeState::active}};
  nodes.append_range(others);
  ClusterMap map;
  map.cluster = table;
  map.nodes = nodes;
  return map;
}

NodeRecord member_at(std::uint16_t port, NodeState state = NodeState::active, bool is_durable = false) {
  return {.id = NodeId{port}, .address = address_of(port), .state = state, .is_durable = is_durable};
}

TEST_CASE("what a member file means for a node without a cluster") {
  using cluster::claim_of;
  const cluster::FileOwner in_memory{.name = "a"};
  const cluster::FileOwner on_disk{.name = "a", .directory = "/data"};
  CHECK(claim_of(on_disk, {.name = "b", .directory = "/data"}, false) == FileClaim::none);
  CHECK(claim_of(in_memory, in_memory, false) == FileClaim::in_memory);
  CHECK(claim_of(on_disk, on_disk, true) == FileClaim::same_directory);
  CHECK(claim_of(on_disk, {.name = "a", .directory = ""}, true) == FileClaim::same_directory);
  CHECK(claim_of(on_disk, {.name = "a", .directory = "/other"}, false) == FileClaim::other_directory);
  CHECK(claim_of(in_memory, on_disk, false) == FileClaim::other_directory);
  CHECK(claim_of(on_disk, in_memory, true) == FileClaim::other_directory);
  CHECK(claim_of(on_disk, in_memory, false) == FileClaim::stranger);
}

TEST_CASE("the file of release 0.8.0 means that this directory has been a member's") {
  const auto old =
      cluster::parse_member_file("This node has been a member of a cluster, so it bootstraps no new one.\n");
  CHECK(cluster::claim_of(old.value().owner, {.name = "a", .directory = "/data"}, true) == FileClaim::same_directory);
}

TEST_CASE("a member file without the whole id of a table is unreadable") {
  for (const char* text : {"", "\xFF\xFE", "name a\nin-memory b:1\n", "table 6f1c"})
    CHECK_FALSE(cluster::parse_member_file(text));
}

TEST_CASE("a member stays in the file only if it has left in order to stop") {
  RememberedCluster remembered;
  const auto follow = [&remembered](const std::vector<NodeRecord>& others) {
    remembered.follow(map_with(others), address_of(1));
  };
  follow({member_at(2), member_at(3), member_at(4), member_at(5, NodeState::active, true), member_at(6)});
  remembered.note_leave(address_of(3));
  follow({member_at(2, NodeState::leaving), member_at(3, NodeState::leaving), member_at(4, NodeState::down),
          member_at(7, NodeState::joining)});
  follow({});
  remembered.note_leave(address_of(6));
  CHECK(remembered.members.empty());
  CHECK(remembered.former == std::vector{address_of(2)});

  follow({member_at(2, NodeState::joining)});
  follow({});
  CHECK(remembered.former == std::vector{address_of(2)});
  remembered.follow(map_with({}, ClusterId{6}), address_of(1));
  CHECK(remembered.former.empty());
}

TEST_CASE("the file keeps the last 64 members that have stopped") {
  RememberedCluster remembered;
  for (std::uint16_t port = 2; port <= 100; ++port)
    remembered.follow(map_with({member_at(port)}), address_of(1));
  REQUIRE(remembered.former.size() == 64);
  CHECK(remembered.former.front() == address_of(36));
  CHECK(remembered.former.back() == address_of(99));
}

TEST_CASE("a member file is read as it was written, also as an editor saves it, and no cut changes its table") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    RememberedCluster written{.table = ClusterId{random() | 1U}, .owner = {.name = "node of " + std::to_string(seed)}};
    if (random() % 2 == 0) written.owner.directory = random() % 2 == 0 ? "" : "/my data/ü";
    const auto count = static_cast<std::uint16_t>(random() % 6);
    for (std::uint16_t port = 1; port <= count; ++port) {
      const bool has_disk = random() % 2 == 0;
      written.members.push_back({.address = {"::1", port}, .has_disk = has_disk, .may_return = !has_disk});
      written.former.push_back(address_of(port));
    }
    std::string text = to_text(written);
    CHECK(cluster::parse_member_file(text) == written);

    std::string saved = "\xEF\xBB\xBF";
    for (const char byte : text)
      saved += byte == '\n' ? std::string(" \r\n") : std::string(1, byte);
    CHECK(cluster::parse_member_file(saved) == written);

    text.resize(random() % text.size());
    CHECK(cluster::parse_member_file(text).value_or(written).table == written.table);
  }
}

}  // namespace
}  // namespace dht::testing::remembered_cluster_test
