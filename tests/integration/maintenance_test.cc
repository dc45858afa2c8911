// What happens to a cluster in operation: restarts, lost disks, directories that are restored or used twice, and a
// forced recovery. No acknowledged write is lost.
#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <iterator>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "support/durable_cluster.h"
#include "support/print.h"
#include "support/roaming_client.h"

namespace dht::integration {
namespace {

constexpr int kUnusableDirectory = 4;
/// With the default, each of three nodes would have every entry, whatever the hand-over or the recovery does.
const std::vector<std::string> kTwoCopies{"--replicas", "2"};

/// Every node answers every key as expected, and the nodes list no other keys.
void check_entries(DurableCluster& cluster, const Entries& expected) {
  for (std::size_t i = 0; i < cluster.size(); ++i)
    CHECK(difference(cluster[i], expected) == "");
  // Partitions may still move to even the load. The nodes are asked one after the other, so a key that moves meanwhile
  // is listed twice or not at all. Then ask again.
  std::string trouble;
  const auto lists_all = [&] { return (trouble = listing_difference(cluster.nodes(), expected)).empty(); };
  CHECK_MESSAGE(eventually(lists_all), trouble);
}

/// Asks the node for some keys until it is ready. Each answer must be right or a refusal.
void check_answers_until_ready(const TestNode& node, const Entries& expected) {
  const Entries some(expected.begin(), std::next(expected.begin(), 50));
  const auto ask = [&] {
    HttpClient http = node.new_client();
    std::vector<std::string> requests;
    for (const auto& [key, value] : some)
      requests.push_back(http.format("GET", db(key)));
    const std::vector<Response> answers = http.pipeline(requests);
    auto answer = answers.begin();
    for (const auto& [key, value] : some) {
      if (answer->status == 200 && answer->body != value) FAIL(node.name(), " gave '", answer->body, "' for ", key);
      ++answer;
    }
    return http.get("/readyz").status == 200;
  };
  const bool is_ready = eventually([&] {
    try {
      return ask();
    } catch (const std::system_error&) {
      return false;  // the node starts again in the same process, as a new member
    }
  });
  CHECK_MESSAGE(is_ready, node.log());
}

/// Waits until the cluster is whole, and until members that were lost are not listed any more.
void await_whole_without_former(DurableCluster& cluster) {
  const auto start = SteadyClock::now();
  cluster.await_whole();
  const double whole = seconds_since(start);
  cluster.await("only living members are listed",
                [&](const ClusterView& view) { return view.members.size() == cluster.size(); });
  fmt::print("whole after {:.2f} s, former members gone after {:.2f} s\n", whole, seconds_since(start));
}

/// Writes new keys, overwrites some old ones and deletes others. Changes `entries` to what the table must hold then.
void change_entries(TestNode& node, Entries& entries, std::string_view prefix) {
  Entries changed = make_entries(prefix, 200);
  std::size_t number = 0;
  std::vector<std::string> erased;
  for (const auto& [key, value] : entries) {
    ++number;
    if (number % 3 == 0)
      changed.emplace(key, fmt::format("{}, changed with {}", value, prefix));
    else if (number % 7 == 0)
      erased.push_back(key);
  }
  put_all(node, changed);
  for (const std::string& key : erased) {
    node.erase(key);
    entries.erase(key);
  }
  for (const auto& [key, value] : changed)
    entries[key] = value;
}

/// Whether any one member may be lost: all are active and vote, and none has the only copy of a partition.
bool may_lose_any(const ClusterView& view, std::size_t members) {
  const auto is_safe = [](const MemberView& member) {
    return member.state == "active" && member.lease && member.only_copy == 0;
  };
  return view.ready && view.members.size() == members && std::ranges::all_of(view.members, is_safe) &&
         view.voters.size() == members && view.under_replicated == 0 && view.unserved == 0;
}

TEST_CASE("after all nodes were stopped one after the other, the disk of the last one is not needed") {
  DurableCluster cluster({.nodes = 3, .arguments = kTwoCopies});
  const Entries entries = make_entries("key", 500);
  put_all(cluster[0], entries);
  for (TestNode& node : cluster.nodes())
    REQUIRE(node.terminate(kComebackPatience) == 0);
  cluster.lose_directory(2);

  const auto start = SteadyClock::now();
  for (const std::size_t i : {0u, 1u})
    cluster[i].restart();
  for (const std::size_t i : {0u, 1u}) {
    REQUIRE(eventually([&] { return cluster[i].is_ready(); }));
    fmt::print("n{} ready after {:.2f} s\n", i, seconds_since(start));
  }
  for (const std::size_t i : {0u, 1u})
    CHECK(difference(cluster[i], entries) == "");

  cluster.start_to_join(2);
  await_whole_without_former(cluster);
  check_entries(cluster, entries);
}

/// Restarts one node and changes entries. As soon as no member has the only copy of a partition, kills the node `lost`
/// and removes its directory. The others must have all entries.
void restart_and_lose(std::size_t restarted, std::size_t lost) {
  CAPTURE(restarted);
  CAPTURE(lost);
  DurableCluster cluster({.nodes = 3, .arguments = kTwoCopies});
  Entries entries = make_entries("key", 500);
  put_all(cluster[0], entries);
  const auto start = SteadyClock::now();
  REQUIRE(cluster[restarted].terminate(kComebackPatience) == 0);
  cluster[restarted].restart();
  change_entries(cluster[(restarted + 1) % cluster.size()], entries, "later");
  cluster.await("nobody has the only copy of anything",
                [&](const ClusterView& view) { return may_lose_any(view, cluster.size()); });
  const double seconds = seconds_since(start);
  fmt::print("n{} was restarted; after {:.2f} s any node could be lost\n", restarted, seconds);
  if (timed_build()) CHECK(seconds < 5);

  cluster.nodes()[lost].crash();
  cluster.lose_directory(lost);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    if (i == lost) continue;
    REQUIRE(eventually([&] { return cluster[i].view().find(cluster.nodes()[lost].name(), "down") != nullptr; }));
    CHECK(difference(cluster[i], entries) == "");
  }
}

TEST_CASE("seconds after a quick restart any node can be lost with its disk") {
  restart_and_lose(0, 1);
  restart_and_lose(1, 0);
  restart_and_lose(2, 2);
}

void restore_older_copy(std::size_t node) {
  CAPTURE(node);
  // The node comes back as a new member. After this time the others replace the copies that the old member had.
  DurableCluster cluster({.nodes = 3, .arguments = {"--return-patience", "1"}});
  Entries entries = make_entries("key", 500);
  put_all(cluster[0], entries);
  const std::string id = cluster[node].view().id;
  REQUIRE(cluster[node].terminate(kComebackPatience) == 0);
  const std::filesystem::path older = cluster.directory(node).string() + "-older";
  std::filesystem::copy(cluster.directory(node), older, std::filesystem::copy_options::recursive);
  cluster[node].restart();
  cluster.await_whole();
  change_entries(cluster[node], entries, "later");

  cluster[node].crash();
  cluster.lose_directory(node);
  std::filesystem::rename(older, cluster.directory(node));
  cluster[node].restart();
  check_answers_until_ready(cluster[node], entries);
  await_whole_without_former(cluster);
  CHECK(cluster[node].process().running());
  CHECK(cluster[node].log().find("the directory is older than the last run of this node") != std::string::npos);
  CHECK(cluster[node].view().id != id);
  check_entries(cluster, entries);
}

TEST_CASE("a node whose directory was restored from an older copy comes back as a new member") {
  restore_older_copy(0);
  restore_older_copy(1);
}

TEST_CASE("a second process with a copy of a living node's directory ends, and the living node goes on") {
  DurableCluster cluster({.nodes = 3});
  const Entries entries = make_entries("key", 500);
  put_all(cluster[0], entries);
  REQUIRE(cluster[1].terminate(kComebackPatience) == 0);
  const std::filesystem::path copy = cluster.directory(1).string() + "-copy";
  std::filesystem::copy(cluster.directory(1), copy, std::filesystem::copy_options::recursive);
  cluster[1].restart();
  cluster.await_whole();

  const std::vector<std::string> ids = cluster.ids();
  RoamingClient client(1, cluster.endpoints());
  NodeSetup setup = cluster.setup_of(1);
  setup.arguments.insert(setup.arguments.end(), {"--data-dir", copy.string()});
  const auto start = SteadyClock::now();
  TestNode second = TestNode::spawn(std::move(setup));
  second.expect_end();
  CHECK(second.process().wait(kComebackPatience) == kUnusableDirectory);
  fmt::print("the second process ended after {:.2f} s\n", seconds_since(start));
  CHECK_MESSAGE(second.log().find("runs at " + to_string(cluster.endpoints()[1])) != std::string::npos, second.log());

  const auto enough = client.operations() + 100;
  CHECK(eventually([&] { return client.operations() >= enough; }));
  CHECK(client.stop() == "");
  cluster.await_whole();
  CHECK(cluster.ids() == ids);
  Entries expected = entries;
  expected.insert(client.expected().begin(), client.expected().end());
  check_entries(cluster, expected);
}

TEST_CASE("members that return after a forced recovery bring back what the survivor lacks, and nothing deleted") {
  DurableCluster cluster({.nodes = 3, .arguments = kTwoCopies});
  Entries entries = make_entries("key", 500);
  put_all(cluster[0], entries);
  for (const std::size_t i : {1u, 2u})
    cluster.nodes()[i].crash();
  TestNode& survivor = cluster[0];
  REQUIRE(eventually([&] { return !survivor.is_ready(); }));
  std::string answer;
  const bool is_recovered = eventually([&] {
    const Response response = survivor.http().post("/dht/recover?force=true");
    answer = response.body;
    return response.status == 200;
  });
  REQUIRE_MESSAGE(is_recovered, answer);
  REQUIRE(eventually([&] { return survivor.is_ready(); }));

  // The survivor had copies of two thirds of the entries.
  std::vector<std::string> served;
  REQUIRE(eventually([&] { return (served = survivor.keys()).size() > entries.size() / 2; }));
  CHECK(served.size() < entries.size());
  std::size_t number = 0;
  for (const std::string& key : served) {
    if (++number % 2 == 0) continue;
    survivor.erase(key);
    entries.erase(key);
  }
  fmt::print("of 500 keys the survivor served {}\n", served.size());

  for (const std::size_t i : {1u, 2u})
    cluster[i].restart();
  await_whole_without_former(cluster);
  check_entries(cluster, entries);
}

}  // namespace
}  // namespace dht::integration
