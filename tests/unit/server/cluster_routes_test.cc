// `/dht/...`: peers, join, leave, status.
#include <string>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

namespace {

std::string join(std::string_view peers) {
  return "POST /dht/join HTTP/1.1\r\nHost: here:9876\r\nContent-Length: " + std::to_string(peers.size()) + "\r\n\r\n" +
         std::string(peers);
}

}  // namespace

TEST_CASE("/dht/peers has one name a line, this node first") {
  ServerDouble server;
  server.admin.peer_names = {"localhost:9876", "b", "c"};
  CHECK(server.exchange("GET /dht/peers HTTP/1.1\r\nHost: a\r\n\r\n") ==
        "HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: "
        "nosniff\r\nCache-Control: no-cache\r\n"
        "Content-Length: 22\r\n\r\nlocalhost:9876\r\nb\r\nc\r\n");
}

TEST_CASE("a join passes its body on and answers when it is done; the connection stays usable meanwhile") {
  ServerDouble server;
  server.wire.send(join("a:localhost:1\r\nlocalhost:2"));
  REQUIRE(server.admin.joins.size() == 1);
  CHECK(server.admin.joins.front() == "a:localhost:1\r\nlocalhost:2");
  CHECK(server.wire.receive().empty());
  server.wire.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  server.admin.join_handlers.front()({});
  CHECK(server.wire.receive() ==
        "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
}

TEST_CASE("PUT joins too, and GET and POST leave") {
  ServerDouble server;
  server.wire.send("PUT /dht/join HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\na:1");
  CHECK(server.admin.joins.size() == 1);
  server.admin.join_handlers.front()({});
  server.wire.send("GET /dht/leave HTTP/1.1\r\nHost: localhost\r\n\r\nPOST /dht/leave HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(status_of(server.wire.receive()) == "200");
  for (std::size_t i = 0; i < 2; ++i) {
    REQUIRE(server.admin.leave_handlers.size() == i + 1);
    server.admin.leave_handlers[i]({});
    CHECK(status_of(server.wire.receive()) == "200");
  }
}

TEST_CASE("a leave checks the room, and a join the values, unless they are forced") {
  for (const std::string query : {"", "?force=false", "?force", "?force=", "?force=true"}) {
    CAPTURE(query);
    const bool is_forced = !query.empty() && query != "?force=false";
    ServerDouble server;
    server.wire.send(http_request("POST /dht/leave" + query));
    CHECK(server.admin.checked_leaves == (is_forced ? 0 : 1));
    server.admin.leave_handlers.at(0)({});
    CHECK(status_of(server.wire.receive()) == "200");
    server.wire.send(http_request("POST /dht/join" + query, "a:1"));
    CHECK(server.admin.goals.at(0) == (is_forced ? dht::JoinGoal::one_peer_by_force : dht::JoinGoal::one_peer));
  }
}

TEST_CASE("a request that changes the cluster is refused for an unknown or malformed parameter") {
  for (const std::string line : {"GET /dht/leave?", "POST /dht/leave?", "POST /dht/join?", "POST /dht/recover?",
                                 "POST /dht/forget?name=b&", "POST /dht/raise-protocol?"}) {
    for (const char* parameters : {"dry-run=true", "force=true&dry-run", "force=no", "force&force"}) {
      ServerDouble server;
      CHECK_MESSAGE(status_of(server.exchange(http_request(line + parameters))) == "400", line, parameters);
      const FakeAdmin& admin = server.admin;
      CHECK((admin.leave_handlers.empty() && admin.joins.empty()));
      CHECK((admin.recover_handlers.empty() && admin.forgotten.empty()));
    }
  }
}

TEST_CASE("the errors of join and leave have their status and the node's message") {
  struct Case {
    dht::Errc error;
    const char* status;
    const char* retry;
  };
  for (const Case& each : {Case{dht::Errc::invalid_argument, "400", ""}, Case{dht::Errc::unreachable, "503", "1"},
                           Case{dht::Errc::conflict, "409", ""}, Case{dht::Errc::incompatible, "409", ""},
                           Case{dht::Errc::not_applied, "503", "1"}, Case{dht::Errc::stopped, "503", "1"}}) {
    ServerDouble server;
    server.wire.send(join("x:1"));
    server.admin.join_handlers.front()({each.error, "Because \"so\"."});
    const auto answer = server.wire.receive();
    CHECK(status_of(answer) == each.status);
    CHECK(field_of(answer, "Retry-After") == each.retry);
    const auto json = nlohmann::json::parse(body_of(answer));
    CHECK(json.at("error").get<std::string>().size() > 0);
    CHECK(json.at("message").get<std::string>().starts_with("Because \"so\"."));

    server.wire.send("POST /dht/leave HTTP/1.1\r\nHost: a\r\n\r\n");
    server.admin.leave_handlers.front()({each.error, "Because."});
    CHECK(status_of(server.wire.receive()) == each.status);
  }
}

TEST_CASE("a message with bytes that are no UTF-8 still makes JSON") {
  ServerDouble server;
  server.wire.send(join("\xff"));
  server.admin.join_handlers.front()({dht::Errc::invalid_argument, "'\xff' is no peer."});
  CHECK(nlohmann::json::accept(body_of(server.wire.receive())));
}

TEST_CASE("an upgrade to the peers' protocol must be named by the Connection field too") {
  ServerDouble server;
  for (const char* fields : {"Upgrade: dht/1\r\n", "Connection: keep-alive\r\nUpgrade: dht/1\r\n"}) {
    CAPTURE(fields);
    const auto answer = server.exchange("GET /dht/peer HTTP/1.1\r\nHost: a\r\n" + std::string(fields) + "\r\n");
    CHECK(status_of(answer) == "426");
  }
}

TEST_CASE("/dht/status has the fields that other programs rely on") {
  ServerDouble server;
  dht::ClusterMap map;
  map.cluster = dht::ClusterId{0x4c};
  map.revision = 17;
  map.settings.replicas = 2;
  map.settings.lease_ms = 2500;
  map.least_protocol = dht::kTransactionsProtocol;
  map.leader = dht::NodeId{1};
  map.voters = {dht::NodeId{1}};
  map.nodes = {{dht::NodeId{1}, "a", {"localhost", 9876}, dht::NodeState::active}};
  auto& status = server.admin.node_status;
  status.name = "a";
  status.id = dht::NodeId{1};
  status.address = {"localhost", 9876};
  status.map = std::make_shared<const dht::ClusterMap>(map);
  status.protocol_raise_in = std::chrono::seconds(90);
  status.ready = true;
  status.healthy = 1020;
  status.under_replicated = 1;
  status.unserved = 2;
  status.moving = 1;
  status.holds_lease = true;
  status.members = {{dht::NodeId{1}, "a", {"localhost", 9876}, "localhost", dht::NodeState::active, true, 342, 341, 5}};
  status.statistics = {.entries = 100012, .bytes = 11601392};
  server.admin.statistics = std::make_shared<dht::ClusterStatistics>(
      dht::ClusterStatistics{{{status.id, {}, {7, 8, 9}}}, {{true, dht::NodeId{4}, "d", 80, 256, 500, 900000}}});

  const auto answer = server.exchange("GET /dht/status HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(status_of(answer) == "200");
  CHECK(field_of(answer, "Content-Type") == "application/json");
  const nlohmann::json json = nlohmann::json::parse(body_of(answer));
  CHECK(json == nlohmann::json::parse(R"({
    "name": "a", "id": "0000000000000001", "address": "localhost:9876", "cluster": "000000000000004c", "revision": 17,
    "leader": "a", "voters": ["a"], "replicas": 2, "min_copies": 1, "wanted_min_copies": 1,
    "min_copies_automatic": false,
    "lease_ms": 2500, "protocol": 6, "protocol_raise": {"to": 7, "in_s": 90}, "ready": true, "symptoms": [],
    "warnings": [], "copy_faults": [], "room_for_loss": {"member": null, "zone": null},
    "partitions": {"total": 1024, "healthy": 1020, "under_replicated": 1, "unserved": 2, "moving": 1,
                   "no_durable_copy": 0, "below_minimum": 0},
    "zones": {"survives_loss": false, "advice": [
      "All copies are in zone \"localhost\", so its loss would lose all entries. Start members in 2 more zones (--zone)."
      ], "list": [{"name": "localhost", "members": 1, "down": 0, "voters": 1, "several_copies": 0, "all_copies": 0,
                   "needed_for_majority": true}]},
    "has_statistics": true,
    "health": {"level": "bad", "risks": [], "advice": [], "faults": [
      {"kind": "partitions_unserved", "message": "2 partitions are not served.", "runbook": "troubleshooting.md"},
      {"kind": "copies_missing", "message": "1 partition lacks a copy."},
      {"kind": "rebalancing", "message": "Partitions are moving."}]},
    "fault_tolerance": {"members": 0, "zones": 0, "by_voters": 0, "by_copies": 0, "by_minimum": 0, "message":
      "Some keys are not served already. The cluster survives no failure, because each entry has one copy."},
    "members": [{"name": "a", "id": "0000000000000001", "address": "localhost:9876", "state": "active", "lease": true,
                 "zone": "localhost", "primary": 342, "backup": 341, "only_copy": 5, "needed_for_minimum": 0,
                 "entries": 100012, "bytes": 11601392, "operations_per_s": 7, "memory_bytes": 8,
                 "memory_limit_bytes": 0, "version": "",
                 "weight": null, "used_bytes": 0, "free_bytes": null, "room_bytes": null, "scrub": null,
                 "uptime_ms": 9, "durable": false, "dispensable": false, "excluded": false, "waits_for": ""}],
    "operations": [{"kind": "join", "node": "d", "done": 80, "total": 256, "bytes_done": 900000, "seconds": 0.5}]})"));

  server.admin.statistics = nullptr;
  server.state = ServiceState::leaving;
  const auto leaving = nlohmann::json::parse(body_of(server.exchange("GET /dht/status HTTP/1.1\r\nHost: a\r\n\r\n")));
  CHECK(leaving.at("ready") == false);
  CHECK(leaving.at("has_statistics") == false);
}
