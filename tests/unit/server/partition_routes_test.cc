// `GET /dht/partitions` and `GET /dht/where`.
#include <memory>
#include <string>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

TEST_CASE("a partition is described with its state and the names of its members") {
  ServerDouble server;
  constexpr dht::PartitionId kPartitionOfFoo = 12182 / 16;
  server.admin.node_status.health[kPartitionOfFoo] = dht::PartitionHealth::unserved;
  const auto ask = [&](const char* line) {
    return nlohmann::json::parse(body_of(server.exchange(http_request(line))));
  };
  auto where = ask("GET /dht/where?key=f%6fo");
  CHECK(where.at("cluster") == "0000000000000001");
  where.erase("cluster");
  CHECK(where == nlohmann::json::parse(R"({"partition": 761, "state": "unserved", "moving": false, "primary": "this",
                                           "backups": [], "learners": []})"));
  const auto partitions = ask("GET /dht/partitions").at("partitions");
  CHECK(partitions.size() == 1024);
  CHECK(partitions.at(kPartitionOfFoo) == where);
  CHECK(partitions.at(0).at("state") == "healthy");
}

TEST_CASE("a question about partitions needs a cluster, and one about a key needs the key") {
  ServerDouble server;
  for (const char* line : {"GET /dht/where", "GET /dht/where?key=%", "GET /dht/where?key=a&b"})
    CHECK(status_of(server.exchange(http_request(line))) == "400");
  server.admin.node_status.map = nullptr;
  for (const char* line : {"GET /dht/where?key=a", "GET /dht/partitions"})
    CHECK(status_of(server.exchange(http_request(line))) == "503");
}
