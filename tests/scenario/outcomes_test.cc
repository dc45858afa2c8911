// Writes in doubt and late writes. `sim --kind failovers` has the random cases.
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/detail/node_hooks.h>
#include <dht/lock.h>
#include <dht/testing/cluster.h>

#include "base/accounting/flow.h"
#include "node/member_queries.h"

namespace scenario::outcomes {
namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::testing::Cluster;
using Crash = dht::testing::MemoryNetwork::Crash;

struct ThreeCopies {
  ThreeCopies() {
    cluster.run_for(25s);
    for (int i = 0; i < 20; ++i)
      client.put("warm" + std::to_string(i), "");
    while (!cluster.node(primary).placement().owns_key("key"))
      ++primary;
    other = (primary + 1) % 3;
    cluster.table(other).put("key", "old");
  }

  /// As a server does for one of its connections.
  dht::OperationId put_through(std::size_t node) {
    const dht::base::FlowScope scope(*connection);
    return cluster.node(node).put("key", "pending",
                                  [this](std::error_code error, dht::WriteResult) { answer = error; });
  }
  std::string final_value() {
    cluster.run_for(10s);
    return std::string(client.get("key").value_or(dht::Entry{}).value);
  }

  std::optional<std::error_code> answer;
  std::shared_ptr<dht::base::Flow> connection = std::make_shared<dht::base::Flow>();
  Cluster cluster{{.node = {.partitions = 8, .replicas = 3}, .durable = true}};
  dht::Table& client = cluster.add_client();
  std::size_t primary = 0;
  std::size_t other = 0;
};

TEST_CASE_FIXTURE(ThreeCopies, "an absent write is sent again only if its caller still waits") {
  cluster.pause(primary);
  const dht::OperationId id = put_through(other);
  std::error_code expected;
  SUBCASE("it waits") {}
  SUBCASE("it has hung up") {
    connection->has_hung_up = true;
    expected = Errc::not_applied;
  }
  SUBCASE("it has cancelled") {
    cluster.node(other).cancel(id);
    expected = Errc::outcome_unknown;
  }
  cluster.run_for(4s);
  CHECK(answer == expected);
  CHECK(cluster.node(other).metrics().writes_in_doubt.not_applied == (expected == Errc::outcome_unknown ? 0 : 1));
  cluster.resume(primary);
  CHECK(final_value() == (expected ? "old" : "pending"));
}

TEST_CASE_FIXTURE(ThreeCopies, "a write that has reached one backup gets its result from the next primary") {
  cluster.network().cut_one_way(cluster.address(primary), cluster.address(other));
  put_through(other);
  cluster.run_for(20ms);
  cluster.crash(primary);
  CHECK(final_value() == "pending");
  CHECK(answer == std::error_code());
  CHECK(cluster.node(other).metrics().writes_in_doubt.applied == 1);
}

TEST_CASE_FIXTURE(ThreeCopies, "a write stays in doubt if no backup takes over in time") {
  put_through(other);
  cluster.crash(primary);
  cluster.crash(3 - primary - other);
  cluster.run_for(6s);
  CHECK(answer == Errc::outcome_unknown);
  CHECK(cluster.node(other).metrics().writes_in_doubt.unknown == 1);
}

TEST_CASE_FIXTURE(ThreeCopies, "a stall counts against the writes that have waited for it") {
  struct Case {
    std::chrono::seconds stall;
    bool has_hung_up;
    bool is_applied;
  };
  for (const Case& one : {Case{0s, true, true}, {2s, false, true}, {2s, true, false}, {6s, false, false}}) {
    for (const std::size_t node : {primary, other}) {
      client.put("key", "old");
      connection->input_stall = one.stall;
      connection->has_hung_up = one.has_hung_up;
      put_through(node);
      CHECK(final_value() == (one.is_applied ? "pending" : "old"));
      CHECK(answer == (one.is_applied ? std::error_code() : Errc::not_applied));
    }
  }
}

TEST_CASE_FIXTURE(ThreeCopies, "a node learns from the cluster's time of a pause that its clock has not counted") {
  for (std::size_t node = 0; node < 3; ++node) {
    CAPTURE(node);
    const std::atomic<dht::Duration>& missed_time = *dht::detail::NodeHooks::inspection(cluster.node(node)).missed_time;
    for (const bool does_clock_run : {true, false}) {
      cluster.pause(node);
      if (!does_clock_run) cluster.scheduler(node).set_clock_rate(-999'999);
      cluster.run_for(10s);
      cluster.scheduler(node).set_clock_rate(0);
      cluster.resume(node);
      cluster.run_for(5s);
      CHECK(std::chrono::round<std::chrono::seconds>(missed_time.load()) == (does_clock_run ? 0s : 10s));
    }
  }
}

TEST_CASE("a failover in the first moment of a new cluster leaves no outcome unknown") {
  for (std::size_t victim = 0; victim < 3; ++victim) {
    for (const bool is_durable : {false, true}) {
      CAPTURE(victim);
      CAPTURE(is_durable);
      Cluster cluster{{.node = {.partitions = 8}, .durable = is_durable}};
      dht::Table& client = cluster.add_client();
      std::vector<std::error_code> answers;
      for (dht::Table* const sender : {&cluster.table((victim + 1) % 3), &client}) {
        for (int i = 0; i < 16; ++i)
          sender->put(std::to_string(i), "");
      }
      for (dht::Table* const sender : {&cluster.table((victim + 1) % 3), &client}) {
        for (int i = 0; i < 16; ++i)
          sender->put(std::to_string(i), "",
                      [&](std::error_code error, dht::WriteResult) { answers.push_back(error); });
      }
      cluster.crash(victim, Crash::machine);
      REQUIRE(cluster.run_until([&] { return answers.size() == 32; }));
      CHECK(answers == std::vector<std::error_code>(32));
    }
  }
}

TEST_CASE("a failover just after a bootstrap of three nodes leaves no outcome unknown") {
  for (std::size_t victim = 1; victim <= 3; ++victim) {
    CAPTURE(victim);
    Cluster cluster{{.nodes = 1}};  // node 0 takes no part
    std::vector<dht::Address> seeds;
    const dht::NodeOptions options{
        .join = "seeds:1", .expect = 3, .partitions = 8, .discover_seeds = [&seeds](const dht::Address& name) {
          return name.host == "seeds" ? seeds : std::vector{name};
        }};
    for (int i = 0; i < 3; ++i)
      seeds.push_back(cluster.address(cluster.add_node(options)));
    dht::Table& sender = cluster.table(victim % 3 + 1);
    REQUIRE(cluster.run_until([&] { return cluster.node(victim % 3 + 1).has_cluster(); }));
    for (int i = 0; i < 16; ++i)
      sender.put(std::to_string(i), "");
    std::vector<std::error_code> answers;
    for (int i = 0; i < 16; ++i)
      sender.put(std::to_string(i), "", [&](std::error_code error, dht::WriteResult) { answers.push_back(error); });
    cluster.crash(victim, Crash::machine);
    REQUIRE(cluster.run_until([&] { return answers.size() == 16; }));
    CHECK(answers == std::vector<std::error_code>(16));
  }
}

TEST_CASE_FIXTURE(ThreeCopies, "a healthy primary refuses the late write of a sender that was marked down") {
  cluster.network().slow_one_way(cluster.address(other), cluster.address(primary), 8s);
  put_through(other);
  cluster.pause(other);
  cluster.run_for(5s);
  client.put("key", "paid");
  cluster.run_for(5s);
  cluster.network().heal();
  cluster.resume(other);
  CHECK(final_value() == "paid");
}

TEST_CASE_FIXTURE(ThreeCopies, "an idle client finds the successor of a silent primary") {
  cluster.crash(primary, Crash::machine);
  cluster.run_for(1min);
  CHECK(client.put("key", "new", {.deadline = 1s}).existed);
}

TEST_CASE_FIXTURE(ThreeCopies, "the release of a lock is repeated after an outage") {
  client.erase("key");
  {
    const dht::Lock lock{client, "key", {.ttl = 5min}};
    cluster.crash(primary);
    cluster.crash(other);
  }
  cluster.run_for(20s);
  SUBCASE("the table ends first") { CHECK_FALSE(cluster.node(3 - primary - other).is_ready()); }
  SUBCASE("the cluster returns") {
    cluster.restart(primary);
    cluster.restart(other);
    CHECK(final_value().empty());
  }
}

TEST_CASE_FIXTURE(ThreeCopies, "the short calls set an error, and exceptions name a wrong argument") {
  using Step = dht::TransactionStep;
  std::error_code error;
  CHECK(client.try_compare_and_set("key", 0, "new", error) == 0);
  CHECK_FALSE(error);
  CHECK(client.try_compare_and_set("free", 0, "1", 1min, error) != 0);
  CHECK(client.increment("free", 2, error) == 3);
  client.increment("key", error);
  CHECK(error == Errc::not_an_integer);
  client.transact({Step::erase("key", dht::Precondition::absent())}, error);
  CHECK(error == Errc::precondition_failed);
  CHECK(client.multi_get(std::vector<std::string>{"key", "none"}) == client.multi_get({"key", "none"}));
  CHECK_THROWS_WITH(client.get(""), doctest::Contains("the key is empty"));
  CHECK_THROWS_WITH(client.transact({Step::read("a"), Step::put("a", "", {}, 0s)}),
                    doctest::Contains("step 1 of key \"a\": the TTL"));
}

}  // namespace
}  // namespace scenario::outcomes
