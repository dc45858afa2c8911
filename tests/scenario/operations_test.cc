// Time to live, transactions, waiting reads and listings while nodes join, leave, crash and come back.

#include <chrono>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::Precondition;
using dht::TransactionStep;
using dht::testing::Cluster;

dht::testing::ClusterOptions small(bool durable = false) {
  return {.nodes = 3, .node = {.partitions = 16}, .durable = durable};
}

/// Every key of the table, with how often a listing gave it.
std::map<std::string, int> listed(dht::Table& table, std::string_view prefix = {}, std::size_t page_bytes = 200) {
  std::map<std::string, int> keys;
  dht::TableCursor at = 0;
  do {
    const dht::TablePage page = table.list(at, {.prefix = prefix, .page_bytes = page_bytes});
    for (const dht::ListedEntry& entry : page.entries)
      ++keys[entry.key];
    at = page.next;
  } while (at != 0);
  return keys;
}

}  // namespace

TEST_CASE("an entry ends on time on every member, and stays away after a failover") {
  Cluster cluster(small());
  cluster.run_for(3s);
  for (int i = 0; i < 30; ++i)
    cluster.table(0).put("session" + std::to_string(i), "x", {.ttl = 2s});
  CHECK(cluster.table(1).get("session7")->ttl > 1s);
  cluster.run_for(1s);
  cluster.crash(2);
  cluster.run_for(10s);  // the grace after the takeover is over, too
  for (int i = 0; i < 30; ++i)
    CHECK_FALSE(cluster.table(0).get("session" + std::to_string(i)));
  CHECK(listed(cluster.table(1)).empty());
}

TEST_CASE("an entry keeps its end when it moves, when all nodes are restarted, and when its node joins a cluster") {
  SUBCASE("moves") {
    Cluster cluster(small());
    cluster.table(0).put("a", "x", {.ttl = 60s});
    const std::size_t added = cluster.add_node();
    REQUIRE_FALSE(cluster.join_and_wait(added, 0));
    REQUIRE_FALSE(cluster.leave_and_wait(0));
    const auto ttl = cluster.table(added).get("a")->ttl;
    REQUIRE(ttl);
    CHECK(*ttl < 60s);
    CHECK(*ttl > 30s);
    cluster.run_for(61s);
    CHECK_FALSE(cluster.table(added).get("a"));
  }
  SUBCASE("restarts") {
    Cluster cluster(small(true));
    cluster.table(0).put("a", "x", {.ttl = 60s});
    for (std::size_t i = 0; i < 3; ++i)
      cluster.crash(i);
    cluster.run_for(10s);
    for (std::size_t i = 0; i < 3; ++i)
      cluster.restart(i);
    cluster.run_for(10s);
    const auto ttl = cluster.table(1).get("a")->ttl;
    REQUIRE(ttl);
    CHECK(*ttl < 41s);
    CHECK(*ttl > 30s);
  }
  SUBCASE("joins with another wall clock") {
    Cluster cluster(small());
    cluster.run_for(100s);
    const std::size_t added = cluster.add_node();
    cluster.scheduler(added).set_wall_offset(30s);
    cluster.table(added).put("a", "x", {.ttl = 60s});
    REQUIRE_FALSE(cluster.join_and_wait(added, 0));
    const auto ttl = cluster.table(0).get("a")->ttl;
    REQUIRE(ttl);
    CHECK(*ttl > 50s);
    CHECK(*ttl <= 60s);
  }
}

TEST_CASE("entries that expired during a long outage of all nodes are gone from the first answer on") {
  Cluster cluster(small(true));
  for (int i = 0; i < 30; ++i)
    cluster.table(0).put("session" + std::to_string(i), "x", {.ttl = 2s});
  for (std::size_t i = 0; i < 3; ++i)
    cluster.crash(i);
  cluster.run_for(5min);
  for (std::size_t i = 0; i < 3; ++i)
    cluster.restart(i);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 30s));
  dht::Table& table = cluster.table(0);
  SUBCASE("a get") { CHECK_FALSE(table.get("session7")); }
  SUBCASE("a renewal") {
    CHECK_FALSE(table.transact({TransactionStep::expire("session7", 30min)}).steps.at(0).existed);
  }
  SUBCASE("a listing") { CHECK(listed(table).empty()); }
  SUBCASE("a count") { CHECK(table.list(0, {.only_counts = true}).count == 0); }
}

TEST_CASE("a wall clock that jumps ends no entry") {
  Cluster cluster(small());
  cluster.table(0).put("lock", "x", {.ttl = 30s});
  for (std::size_t i = 0; i < 3; ++i)
    cluster.scheduler(i).set_wall_offset(24h);
  cluster.run_for(5s);
  cluster.crash(0);
  cluster.run_for(5s);
  CHECK(cluster.table(1).get("lock"));
}

TEST_CASE("counters are exact, whoever counts") {
  Cluster cluster(small());
  int answers = 0;
  for (int i = 0; i < 300; ++i) {
    cluster.table(static_cast<std::size_t>(i % 3)).increment("n", 1, {}, [&](std::error_code error, std::int64_t) {
      CHECK_FALSE(error);
      ++answers;
    });
  }
  REQUIRE(cluster.run_until([&] { return answers == 300; }, 10s));
  CHECK(cluster.table(1).get("n")->value == "300");
  CHECK(cluster.table(2).increment("n", -300) == 0);
}

TEST_CASE("a lock is free as soon as its holder's time is over, and a waiting client is told") {
  Cluster cluster(small());
  cluster.run_for(3s);
  dht::Table& table = cluster.table(0);
  const dht::Version token = table.put("lock", "one", {.precondition = Precondition::absent(), .ttl = 1s}).version;
  std::error_code error;
  cluster.table(1).put("lock", "two", {.precondition = Precondition::absent(), .ttl = 1s}, error);
  CHECK(error == Errc::precondition_failed);
  const dht::ChangeResult change = cluster.table(1).wait_for_change("lock", token, 5s);
  CHECK(change);
  CHECK_FALSE(change.entry);
  CHECK(cluster.table(1).put("lock", "two", {.precondition = Precondition::absent(), .ttl = 1s}).version > token);
}

TEST_CASE("a waiting read hears of a change after its primary has crashed or left") {
  for (const bool crashes : {true, false}) {
    CAPTURE(crashes);
    Cluster cluster(small());
    int changes = 0;
    for (int i = 0; i < 16; ++i) {
      cluster.table(0).wait_for_change("key" + std::to_string(i), 0, 60s,
                                       [&](std::error_code error, const std::optional<dht::Entry>& entry) {
                                         if (!error && entry) ++changes;
                                       });
    }
    cluster.run_for(1s);
    if (crashes) {
      cluster.crash(2);
    } else {
      REQUIRE_FALSE(cluster.leave_and_wait(2));
    }
    cluster.run_for(10s);
    CHECK(changes == 0);
    for (int i = 0; i < 16; ++i)
      cluster.table(1).put("key" + std::to_string(i), "x");
    cluster.run_for(1s);
    CHECK(changes == 16);
  }
}

TEST_CASE("a waiting read ends without a change when its time is over") {
  Cluster cluster(small());
  for (const std::size_t node : {0U, 1U, 2U}) {
    const dht::Instant begun = cluster.timeline().now();
    CHECK_FALSE(cluster.table(node).wait_for_change("absent", 0, 3s));
    const dht::Duration took = cluster.timeline().now() - begun;
    CHECK(took >= 2700ms);
    CHECK(took < 3500ms);
  }
}

TEST_CASE("a listing gives each entry once, while partitions move") {
  Cluster cluster(small());
  for (int i = 0; i < 200; ++i)
    cluster.table(0).put("user" + std::to_string(i), "x");
  cluster.table(0).put("{tag}a", "x");
  cluster.table(0).put("{tag}b", "x");
  const std::size_t added = cluster.add_node();
  const auto join = cluster.join(added, 0);
  int rounds = 0;
  do {
    const auto keys = listed(cluster.table(1), "user");
    CHECK(keys.size() == 200);
    for (const auto& [key, count] : keys)
      CHECK(count == 1);
  } while (!join.is_done() || ++rounds < 2);
  CHECK(listed(cluster.table(2), "{tag}").size() == 2);
  CHECK(listed(cluster.table(added)).size() == 202);
}

TEST_CASE("bad transactions are refused as a whole") {
  Cluster cluster(small());
  dht::Table& table = cluster.table(0);
  const auto fails = [&table](const std::vector<TransactionStep>& steps) {
    std::error_code error;
    table.transact(steps, {}, error);
    return error;
  };
  CHECK(fails({}) == Errc::invalid_argument);
  CHECK(fails({TransactionStep::put("a", "1"), TransactionStep::put("", "1")}) == Errc::invalid_argument);
  CHECK(fails({TransactionStep::put("a", "1", {}, -1s)}) == Errc::invalid_argument);
  CHECK(fails(std::vector(dht::kMaxPartitionSteps + 1, TransactionStep::read("a"))) == Errc::too_large);
  table.put("text", "x");
  CHECK(fails({TransactionStep::add("text", 1)}) == Errc::not_an_integer);
  table.put("large", "9223372036854775807");
  CHECK(fails({TransactionStep::add("large", 1)}) == Errc::out_of_range);
  CHECK(listed(table).size() == 2);
}

TEST_CASE("a small transaction that would read, return or change too many bytes is refused as a whole") {
  Cluster cluster({.nodes = 1, .node = {.partitions = 1}});
  dht::Table& table = cluster.table(0);
  const std::string large(dht::kDefaultMaxValueBytes, 'x');
  std::vector<std::string> keys;
  for (std::size_t i = 0; i <= dht::kMaxTotalTransactionBytes / large.size(); ++i)
    table.put(keys.emplace_back("{a}" + std::to_string(i)), large);
  std::vector reads{TransactionStep::put("{a}new", "1")};
  std::vector returns = reads;
  std::vector changes = reads;
  for (const std::string& key : keys)
    reads.push_back({.key = key, .condition = Precondition::equals("other"), .skips = true});
  for (const std::string& key : std::span(keys).first(12)) {
    returns.push_back(TransactionStep::read(keys.front()));
    changes.push_back(changes.size() % 2 == 0 ? TransactionStep::expire(key, 1h) : TransactionStep::put(key, large));
  }
  for (const auto& steps : {reads, returns, changes}) {
    std::error_code error;
    table.transact(steps, {}, error);
    CHECK(error == Errc::too_large);
    CHECK_FALSE(table.get("{a}new"));
  }
}

TEST_CASE("a read may wait for the longest time that a duration can hold") {
  Cluster cluster({.nodes = 1});
  bool is_answered = false;
  cluster.table(0).wait_for_change("key", 0, std::chrono::milliseconds::max(),
                                   [&](std::error_code, const std::optional<dht::Entry>&) { is_answered = true; });
  cluster.run_for(10s);
  CHECK_FALSE(is_answered);
  cluster.table(0).put("key", "x");
  CHECK(is_answered);
}

TEST_CASE("a page has no more entries than wanted, and ends in time although no key has the prefix") {
  Cluster cluster({.nodes = 2, .node = {.partitions = 2}});
  for (int i = 0; i < 6000; ++i)
    cluster.table(0).put(std::string(1000, 'k') + std::to_string(i), "x");
  CHECK(cluster.table(0).list(0, {.with_values = false, .page_entries = 7}).entries.size() == 7);
  const dht::TablePage none = cluster.table(0).list(0, {.prefix = "other", .page_bytes = 1});
  CHECK(none.entries.empty());
  CHECK(none.next != 0);
  CHECK_THROWS_AS(cluster.table(0).list(none.next / 10), std::system_error);
}

TEST_CASE("a listing misses no entry if its node joins another cluster between two pages") {
  Cluster cluster(small());
  const std::size_t added = cluster.add_node();
  for (int i = 0; i < 100; ++i)
    cluster.table(added).put("{one partition}" + std::to_string(i), "x");
  const dht::TablePage first = cluster.table(added).list(0, {.page_entries = 50});
  REQUIRE_FALSE(cluster.join_and_wait(added, 0));
  const dht::TablePage rest = cluster.table(added).list(first.next);
  CHECK(rest.next == 0);
  CHECK(rest.entries.size() == 100);
}

TEST_CASE("a listing of many empty partitions succeeds on a slow network") {
  Cluster cluster({.nodes = 3, .node = {.partitions = 128}});
  cluster.table(0).put("key", "value");
  cluster.network().set_latency(std::chrono::milliseconds(50), std::chrono::milliseconds(50));
  std::string keys;
  for (const auto& [key, entry] : cluster.table(0).entries())
    keys += key;
  CHECK(keys == "key");
}

TEST_CASE("a listing can count the entries, of the whole table or of one node") {
  Cluster cluster(small());
  for (int i = 0; i < 200; ++i)
    cluster.table(0).put("user" + std::to_string(i), "x");
  CHECK(cluster.table(1).list(0, {.only_counts = true}).count == 200);
  CHECK(cluster.table(1).list(0, {.prefix = "user1", .only_counts = true}).count == 111);
  std::uint64_t sum = 0;
  for (const std::size_t node : {0U, 1U, 2U}) {
    const std::uint64_t own = cluster.table(node).list(0, {.only_counts = true, .only_own = true}).count;
    CHECK(cluster.table(node).list(0, {.only_own = true}).entries.size() == own);
    sum += own;
  }
  CHECK(sum == 200);
}

TEST_CASE("every member knows the metadata of each node, also if a restart changes it") {
  std::string next = "first";
  Cluster cluster({.durable = true, .on_new_process = [&next](const dht::testing::NewProcess& process) {
                     process.options.metadata = next;
                     return nullptr;
                   }});
  const auto metadata_of = [&](std::size_t node) {
    return cluster.node(2).map()->find(cluster.node(node).id())->metadata;
  };
  CHECK(metadata_of(0) == "first");
  CHECK(metadata_of(1) == "first");
  next = "second";
  cluster.crash(1);
  cluster.restart(1);
  CHECK(cluster.run_until([&] { return metadata_of(1) == "second"; }, 30s));
}

TEST_CASE("a kept copy that ends while its node joins again does not end the cluster's entry") {
  Cluster cluster({.nodes = 2,
                   .node = {.partitions = 16, .refuse_after_leave = false},
                   .network = {.latency_min = 50ms, .latency_max = 50ms}});
  cluster.run_for(5s);
  const auto ignore = [](std::error_code, dht::WriteResult) {};
  for (int i = 0; i < 200; ++i)
    cluster.table(0).put("session" + std::to_string(i), "x", {.ttl = 104s + i * 20ms}, ignore);
  const dht::Instant written = cluster.timeline().now();
  cluster.run_for(1s);
  REQUIRE_FALSE(cluster.leave_and_wait(1));
  cluster.scheduler(1).set_clock_rate(50'000);  // so the copies end five seconds before the cluster's entries
  cluster.run_for(written + 100s - cluster.timeline().now());
  REQUIRE_FALSE(listed(cluster.table(1)).empty());
  cluster.table(1).put("brought", "x");
  REQUIRE_FALSE(cluster.join_and_wait(1, 0));
  const std::size_t kept = listed(cluster.table(0), "session", 100'000).size();
  REQUIRE(cluster.timeline().now() < written + 104s);
  CHECK(kept == 200);
}

TEST_CASE("an entry of a joining node does not end early, although the leader's time reaches the node late") {
  Cluster cluster({.nodes = 1, .node = {.partitions = 1}, .network = {.latency_min = 50ms, .latency_max = 50ms}});
  const std::size_t added = cluster.add_node();
  const dht::Instant end = cluster.timeline().now() + 30s;
  cluster.table(added).put("lock", "x", {.ttl = 30s});
  REQUIRE_FALSE(cluster.join_and_wait(added, 0));
  cluster.run_for(end - 5ms - cluster.timeline().now());
  CHECK(cluster.table(0).get("lock"));
  cluster.run_for(1s);
  CHECK_FALSE(cluster.table(0).get("lock"));
}
