// A majority of the voters is lost. The survivors refuse every request until an operator recovers one of them by force.
#include <algorithm>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support/print.h"
#include "support/test_node.h"

namespace dht::integration {
namespace {

Entries entries_of(TestNode& node, const Entries& all) {
  Entries own;
  for (const std::string& key : node.keys())
    own.emplace(key, all.at(key));
  return own;
}

/// Sends a get or a put for every key at once, and returns the answers. The keys differ, so the requests wait for their
/// deadlines together.
std::vector<Response> ask_all(TestNode& node, const Entries& entries) {
  std::vector<std::string> requests;
  for (const auto& [key, value] : entries) {
    const bool is_get = requests.size() % 2 == 0;
    requests.push_back(is_get ? node.http().format("GET", db(key))
                              : node.http().format("PUT", db(key), "lost in any case"));
  }
  return node.http().pipeline(requests);
}

TEST_CASE("three of five voters are killed; the others refuse every request until one is recovered by force") {
  Nodes nodes = start_cluster(3);
  Nodes survivors;
  for (const char* name : {"s0", "s1"}) {
    survivors.emplace_back(NodeSetup{.name = name});
    survivors.back().join(nodes[0]);
  }
  REQUIRE(eventually([&] { return nodes[0].view().voters.size() == 5; }));
  const Entries entries = make_entries("key", 500);
  put_all(nodes[0], entries);
  Entries kept = entries_of(survivors[0], entries);
  kept.merge(entries_of(survivors[1], entries));
  CHECK(survivors[0].http().post("/dht/recover?force=true").status == 409);

  for (TestNode& node : nodes)
    node.crash();
  for (TestNode& survivor : survivors) {
    CHECK(eventually([&] { return !survivor.is_ready(); }));
    const ClusterView view = survivor.view();
    CHECK_FALSE(view.ready);
    CHECK(view.unserved == view.partitions);
  }
  // Keys of every node. One connection may have no more requests under way than these.
  const Entries some(entries.begin(), std::next(entries.begin(), 100));
  for (TestNode& survivor : survivors) {
    const auto answers = ask_all(survivor, some);
    CHECK(std::ranges::all_of(answers, [](const Response& answer) { return answer.status == 503; }));
    CHECK(answers.front().body.find("no lease") != std::string::npos);
    CHECK(survivor.log().find("holds no lease any more") != std::string::npos);
    CHECK_FALSE(survivor.is_ready());
    CHECK(survivor.http().get("/healthz").status == 200);
  }

  CHECK(survivors[0].http().post("/dht/recover").status == 400);
  CHECK(survivors[0].http().post("/dht/recover?force=true").status == 200);
  for (TestNode& survivor : survivors)
    CHECK(eventually([&] { return survivor.is_ready(); }));
  for (TestNode& survivor : survivors)
    CHECK(difference(survivor, kept) == "");
  CHECK(survivors[1].http().post("/dht/forget?name=n0,n1,n2").status == 409);
  const Response forgotten = survivors[1].http().post("/dht/forget?name=n0,n1,n2&force=true");
  CHECK(forgotten.status == 200);
  CHECK(forgotten.body.find("begin empty") != std::string::npos);
  CHECK(eventually([&] { return survivors[0].view().healthy == survivors[0].view().partitions; }));

  CHECK(all_list_all(survivors));
  // The survivors have the entries that they were primary for, and copies of some others.
  Entries found = entries_of(survivors[0], entries);
  found.merge(entries_of(survivors[1], entries));
  CHECK(found.size() > kept.size());
  CHECK(found.size() < entries.size());
  CHECK(listing_difference(survivors, found) == "");
  const Entries fresh = make_entries("fresh", 200);
  put_all(survivors[0], fresh);
  for (TestNode& survivor : survivors) {
    CHECK(difference(survivor, found) == "");
    CHECK(difference(survivor, fresh) == "");
    CHECK(survivor.view().unserved == 0);
  }

  for (TestNode& node : nodes) {
    node.restart();
    node.join(survivors[0]);
    CHECK(difference(node, kept) == "");
  }
}

}  // namespace
}  // namespace dht::integration
