// `GET /dht/export` when the table fails or changes. tests/tool has the exports that succeed.
#include <memory>
#include <string>

#include <doctest/doctest.h>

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
