// Collections that are stored as trees, in a cluster: their pages follow them everywhere, and end with them.
#include <chrono>
#include <map>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/testing/cluster.h>
#include <dht/watch.h>

namespace scenario::tree_storage {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;
using Fields = std::map<std::string, std::string>;

/// The pages have 250 bytes.
constexpr std::size_t kValueLimit = 1000;

dht::testing::ClusterOptions tiny_pages(std::size_t nodes = 3) {
  dht::testing::ClusterOptions options{.nodes = nodes, .node = {.partitions = 4}};
  options.node.max_value_bytes = kValueLimit;
  return options;
}

Fields fill(dht::Table& table, const std::string& key, int count) {
  Fields fields;
  std::vector<dht::TransactionStep> steps;
  for (int i = 0; i < count; ++i) {
    const auto& [name, value] = *fields.emplace("field " + std::to_string(i), key + std::to_string(i)).first;
    steps.push_back(dht::Edit(dht::Edit::Kind::put_fields, {name, value}).on(key));
  }
  table.transact(steps);
  return fields;
}

dht::StorageStatistics stored_in(Cluster& cluster) {
  dht::StorageStatistics sum;
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.is_running(i)) sum += cluster.node(i).status().statistics;
  }
  return sum;
}

std::uint64_t count_in(dht::Table& table) { return table.list(0, {.only_counts = true}).count; }

std::size_t primary_of(Cluster& cluster, std::string_view key) {
  std::size_t node = 0;
  while (!cluster.is_running(node) || !cluster.node(node).placement().owns_key(key))
    ++node;
  return node;
}

TEST_CASE("whatever ends a tree frees its pages, and no count includes them") {
  auto options = tiny_pages();
  SUBCASE("in memory") {}
  SUBCASE("on a storage that answers later") { options.storage_delay = 1ms; }
  Cluster cluster(std::move(options));
  dht::Table& table = cluster.table(0);
  const std::vector<std::string> keys{"erased", "replaced", "expired", "listed", "spanning", "emptied"};
  for (const std::string& key : keys) {
    const Fields fields = fill(table, key, 3000);
    REQUIRE(dht::Hash(table, key).fields() == fields);
  }
  CHECK(stored_in(cluster).entries == keys.size());
  CHECK(count_in(table) == keys.size());

  table.erase("erased");
  table.put("replaced", "x");
  table.erase("replaced");
  table.expire("expired", 1s);
  table.expire("listed", 1ms);
  cluster.run_for(2ms);
  for (const dht::ListedEntry& listed : table.entries("", false))
    CHECK(listed.key != "listed");
  table.transact({dht::TransactionStep::erase("erased"), dht::TransactionStep::erase("replaced"),
                  dht::TransactionStep::erase("expired"), dht::TransactionStep::erase("spanning")});
  for (int i = 0; i < 3000; ++i)
    REQUIRE(dht::Hash(table, "emptied").erase("field " + std::to_string(i)));
  cluster.run_for(10s);
  CHECK(stored_in(cluster) == dht::StorageStatistics());
}

TEST_CASE("a new primary serves the tree, and sweeps the garbage of the former one") {
  auto options = tiny_pages();
  options.durable = true;
  options.storage_delay = 5ms;
  Cluster cluster(std::move(options));
  dht::Table& table = cluster.add_client();
  const Fields kept = fill(table, "{a}kept", 500);
  const std::uint64_t kept_bytes = stored_in(cluster).bytes;
  fill(table, "{a}erased", 8000);
  table.erase("{a}erased");
  const std::size_t primary = primary_of(cluster, "{a}");
  REQUIRE(stored_in(cluster).bytes > 2 * kept_bytes);
  cluster.crash(primary);
  cluster.run_for(20s);
  CHECK(dht::Hash(table, "{a}kept").fields() == kept);
  CHECK(stored_in(cluster).entries == 1);
  CHECK(stored_in(cluster).bytes < kept_bytes + 10);
}

TEST_CASE("a read that waits gets the flat form of a tree") {
  Cluster cluster(tiny_pages());
  dht::Table& table = cluster.table(0);
  Fields fields = fill(table, "key", 300);
  std::optional<dht::Entry> changed;
  cluster.node(1).get("key", {.changed_from = table.get("key").value().version},
                      [&changed](std::error_code, std::optional<dht::Entry> entry) { changed = std::move(entry); });
  cluster.run_for(100ms);
  dht::Hash(table, "key").put("new", fields["new"] = "value");
  cluster.run_for(200ms);
  CHECK(dht::fields_of(changed.value().value) == fields);
}

TEST_CASE("each member of a group gives a watch the summary that it has left") {
  Cluster cluster(tiny_pages());
  dht::Table& table = cluster.table(0);
  fill(table, "key", 300);
  dht::Watch watch(table, {.prefix = "key", .summarizes = true});
  std::vector<std::size_t> sizes{dht::summary_of(watch.next().entry).value().size};
  REQUIRE(watch.next().kind == dht::WatchEvent::Kind::synced);
  std::vector<dht::TransactionStep> steps;
  for (std::uint16_t member = 0; member < 3; ++member) {
    steps.push_back(dht::Edit(dht::Edit::Kind::put_fields, {std::to_string(member), "new"}).on("key"));
    steps.back().member = member;
  }
  table.transact(steps);
  while (sizes.back() != 303) {
    const dht::WatchEvent event = watch.next();
    if (event.kind == dht::WatchEvent::Kind::put) sizes.push_back(dht::summary_of(event.entry).value().size);
  }
  CHECK(sizes == std::vector<std::size_t>{300, 301, 302, 303});
}

TEST_CASE("a join sends a tree in its flat form, and ends the tree that it replaces") {
  Cluster cluster(tiny_pages(1));
  const std::size_t joiner = cluster.add_node();
  fill(cluster.table(0), "both", 2000);
  cluster.run_for(1s);
  const Fields newer = fill(cluster.table(joiner), "both", 200);
  CHECK(cluster.join_and_wait(joiner, 0).code == dht::Errc::conflict);
  const auto forced = cluster.join(joiner, to_string(cluster.address(0)), dht::JoinGoal::one_peer_by_force);
  cluster.run_until([&] { return forced.is_done(); });
  REQUIRE_FALSE(forced.status());
  CHECK(dht::Hash(cluster.table(0), "both").fields() == newer);
  CHECK(dht::Hash(cluster.table(0), "both").put("further", "field"));
  cluster.table(0).erase("both");
  cluster.run_for(5s);
  CHECK(stored_in(cluster) == dht::StorageStatistics());
}

TEST_CASE("a join refuses a tree that is too large to send, and names it") {
  Cluster cluster({.nodes = 1, .node = {.partitions = 4}});
  const std::size_t joiner = cluster.add_node();
  const dht::Hash hash(cluster.table(joiner), "large");
  for (int i = 0; i < 10; ++i)
    hash.put(std::to_string(i), std::string(1'000'000, 'v'));
  const dht::Status refusal = cluster.join_and_wait(joiner, 0);
  CHECK(refusal.code == dht::Errc::conflict);
  CHECK(refusal.message.contains("\"large\""));
  CHECK(refusal.message.contains("dht export"));
  CHECK(hash.fields().size() == 10);
}

TEST_CASE("a node that leaves keeps the pages of its copies") {
  auto options = tiny_pages(2);
  options.node.refuse_after_leave = false;
  Cluster cluster(std::move(options));
  const Fields fields = fill(cluster.table(0), "key", 1000);
  const std::size_t leaver = primary_of(cluster, "key");
  REQUIRE_FALSE(cluster.leave_and_wait(leaver));
  CHECK(dht::Hash(cluster.table(leaver), "key").fields() == fields);
  CHECK(count_in(cluster.table(leaver)) == 1);
}

TEST_CASE("a cache evicts whole trees, and no more of them than it must") {
  auto options = tiny_pages(1);
  options.node.when_full = dht::WhenFull::evict;
  options.node.max_memory_bytes = 8 << 20U;
  Cluster cluster(std::move(options));
  dht::Table& table = cluster.table(0);
  for (int i = 0; i < 150; ++i) {
    fill(table, "hash " + std::to_string(i), 2000);
    cluster.run_for(20ms);
  }
  cluster.run_for(2s);
  std::size_t kept = 0;
  for (const dht::ListedEntry& listed : table.entries()) {
    REQUIRE(dht::fields_of(listed.entry.value).value().size() == 2000);
    ++kept;
  }
  CHECK(kept < 150);
  CHECK(stored_in(cluster).bytes > 2 << 20U);
}

TEST_CASE("nothing is paged before the protocol is raised") {
  auto options = tiny_pages();
  options.node.keep_protocol = true;
  Cluster cluster(std::move(options));
  fill(cluster.table(0), "key", 50);
  CHECK_THROWS_AS(fill(cluster.table(0), "key", 100), std::system_error);
  const dht::Entry entry = cluster.table(0).get("key").value();
  CHECK(stored_in(cluster).bytes == 3 + entry.value.size());
}

}  // namespace
}  // namespace scenario::tree_storage
