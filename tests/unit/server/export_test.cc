// `GET /dht/export` when the table fails or changes. tests/tool has the exports that succeed.
#include <memory>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

TEST_CASE("an export that may lack entries has no trailer") {
  HeldDouble server;
  server.exchange(http_request("GET /dht/export"));
  server.table.answer_page("first");
  std::string error;
  SUBCASE("a page cannot be read") {
    server.table.fail_page();
    error = "stopped";
  }
  SUBCASE("the node is in another cluster now") {
    const auto map = std::make_shared<dht::ClusterMap>(*server.admin.map());
    map->cluster = dht::ClusterId{2};
    server.admin.node_status.map = map;
    server.table.answer_page("second", /*is_last=*/true);
    error = "cluster_changed";
  }
  const std::string answer = server.wire.receive();
  CHECK(contains(answer, "first"));
  CHECK(contains(answer, "{\"error\":\"" + error));
  CHECK_FALSE(contains(answer, "crc32c"));
  CHECK(server.wire.session().broken());
}

TEST_CASE("a listing for a salvage leaves out exactly the damaged entries") {
  dht::testing::ClusterOptions options{.nodes = 1, .durable = true};
  options.node.partitions = 1;
  dht::testing::Cluster cluster(std::move(options));
  std::multiset<std::string> readable;
  for (int i = 0; i < 60; ++i) {
    const std::string key = std::to_string(i);
    cluster.table(0).put(key, "value");
    if (i % 3 == 0) cluster.disk(0).flip_bit({cluster.node(0).map()->table(), 0}, key);
    if (i % 3 != 0) readable.insert(key);
  }
  for (const std::uint32_t page_entries : {1U, 1000U}) {
    std::multiset<std::string> listed;
    dht::ListOptions listing{.only_own = true, .skips_damaged = true};
    listing.page_entries = page_entries;
    dht::TablePage page;
    do {
      page = cluster.table(0).list(page.next, listing);
      for (const dht::ListedEntry& entry : page.entries)
        listed.insert(entry.key);
    } while (page.next != 0);
    CHECK(listed == readable);
  }
  CHECK_THROWS(cluster.table(0).list(0, {.only_own = true}));
  CHECK_THROWS(cluster.table(0).list(0, {.skips_damaged = true}));
}
