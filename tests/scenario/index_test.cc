// NodeOptions::index_prefixes changes what a listing reads, and not what it returns.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/watcher.h"
#include "wire/message_type.h"

namespace scenario::indexes {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

struct Table {
  explicit Table(bool is_indexed, bool is_durable = false)
      : cluster{
            {.node = {.partitions = 2,
                      .log = [this](dht::LogLevel, std::string_view line) { log.emplace_back(line); },
                      .index_prefixes = is_indexed ? std::vector<std::string>{"config/"} : std::vector<std::string>{}},
             .durable = is_durable}} {}

  void put_many(const std::string& prefix, int count) {
    int open = count;
    for (int i = 0; i < count; ++i)
      cluster.table(0).put(prefix + std::to_string(i), "value", [&open](std::error_code, dht::WriteResult) { --open; });
    REQUIRE(cluster.run_until([&open] { return open == 0; }, 1min));
  }
  /// The requests to other nodes while each node lists and watches the prefix.
  std::size_t requests_for(const std::string& prefix, std::size_t expected) {
    std::size_t requests = 0;
    cluster.network().set_filter([&requests](const auto&, const auto&, dht::Lane, dht::Frame frame) {
      const dht::wire::MessageType type{frame.type};
      requests += type == dht::wire::MessageType::list || type == dht::wire::MessageType::poll ? 1 : 0;
      return true;
    });
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      CHECK(contents_of(cluster.table(node), prefix).size() == expected);
      const Watcher watcher{cluster.table(node), {.prefix = prefix}};
      cluster.run_for(500ms);
      CHECK(watcher.contents.size() == expected);
    }
    cluster.network().set_filter({});
    return requests;
  }
  std::ptrdiff_t lines_with(std::string_view text) const {
    return std::ranges::count_if(log, [text](const std::string& line) { return line.find(text) != std::string::npos; });
  }

  std::vector<std::string> log;
  Cluster cluster;
};

TEST_CASE("with an index a listing takes one request for each partition, also after a restart") {
  Table table(/*is_indexed=*/true, /*is_durable=*/true);
  table.put_many("session/", 20'000);
  table.put_many("config/", 21);
  table.cluster.table(0).erase("config/20");
  CHECK(table.requests_for("config/", 20) == 8);
  CHECK(table.requests_for("config/1", 11) == 8);
  for (std::size_t node = 0; node < 3; ++node)
    table.cluster.crash(node);
  for (std::size_t node = 0; node < 3; ++node)
    table.cluster.restart(node);
  table.cluster.run_for(10s);
  CHECK(table.requests_for("config/", 20) == 8);
  CHECK(table.lines_with("--index-prefix") == 0);
}

TEST_CASE("a wasteful listing makes a primary advise an index once, without the rest of the prefix") {
  Table table(/*is_indexed=*/false);
  table.put_many("session/", 45'000);
  table.requests_for("session/1", 11'111);
  CHECK(table.lines_with("--index-prefix") == 0);
  CHECK(table.requests_for("config/secret", 0) > 20);
  table.cluster.run_for(2s);
  CHECK(table.lines_with("under \"config/\" has read") == 2);
  CHECK(table.lines_with("secret") == 0);
}

TEST_CASE("an index is given up if it grows too large, which takes more keys with few partitions") {
  Table table(/*is_indexed=*/true);
  table.put_many("config/a", 60'000);
  table.cluster.run_for(2s);
  CHECK(table.lines_with("has dropped its index") == 0);
  table.put_many("config/b", 10'000);
  table.requests_for("config/b", 10'000);
  CHECK(table.lines_with("has dropped its index") == 3);
}

TEST_CASE("the segments of a listing have each entry once") {
  Cluster cluster{{.node = {.partitions = 16}}};
  fill(cluster, 0, "key", 300);
  dht::Table* table = &cluster.table(1);
  SUBCASE("at a node") {}
  SUBCASE("at a client") { table = &cluster.add_client(); }
  for (const std::uint32_t segments : {1U, 3U, 40U}) {
    std::vector<std::string> keys;
    for (std::uint32_t segment = 0; segment < segments; ++segment) {
      dht::TablePage page;
      do {
        page = table->list(page.next, {.page_entries = 25, .segment = segment, .segments = segments});
        CHECK(page.entries.size() <= 25);
        for (const dht::ListedEntry& listed : page.entries)
          keys.push_back(listed.key);
      } while (page.next != 0);
    }
    std::ranges::sort(keys);
    CHECK(keys.size() == 300);
    CHECK(std::ranges::adjacent_find(keys) == keys.end());
  }
}

}  // namespace
}  // namespace scenario::indexes
