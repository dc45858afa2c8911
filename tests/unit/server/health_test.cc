// `/healthz`, `/readyz`, `/dht/safe-to-stop`, and the answers to requests that no primary has taken.
#include <functional>
#include <memory>
#include <string>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <dht/partitioner.h>

#include "../../tenant_partitioner.h"
#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

namespace {

std::string ask(ServerDouble& server, std::string_view path, std::string_view method = "GET") {
  return server.exchange(std::string(method) + " " + std::string(path) + " HTTP/1.1\r\nHost: a\r\n\r\n");
}

void change_map(FakeAdmin& admin, const std::function<void(dht::ClusterMap&)>& change) {
  dht::ClusterMap map = *admin.node_status.map;
  change(map);
  admin.node_status.map = std::make_shared<const dht::ClusterMap>(std::move(map));
}

void set_own_state(FakeAdmin& admin, dht::NodeState state) {
  change_map(admin, [state](dht::ClusterMap& map) { map.nodes.edit(0).state = state; });
}

/// Adds a second member, which has the only copy of the entries in the partition of `key`.
void give_away(FakeAdmin& admin, std::string_view key, dht::NodeState holder, bool is_durable = true) {
  change_map(admin, [&](dht::ClusterMap& map) {
    map.nodes.push_back({dht::NodeId{2}, "b", {"there", 1}, holder, is_durable});
    map.partitions.edit(dht::HashSlotPartitioner().partition_of(key, map.settings.partitions)).primary = dht::NodeId{2};
  });
}

std::string refusal_of(ServerDouble& server, std::string_view key, std::string_view method = "GET") {
  server.table.fail_next(dht::Errc::not_applied);
  const auto answer = ask(server, "/db/" + std::string(key), method);
  CHECK(status_of(answer) == "503");
  CHECK(field_of(answer, "Retry-After") == "1");
  const auto json = nlohmann::json::parse(body_of(answer));
  CHECK(json.at("error") == "not_applied");
  return json.at("message");
}

}  // namespace

TEST_CASE("/healthz says that the process is alive, in whatever state the node is") {
  ServerDouble server;
  for (const auto state : {ServiceState::serving, ServiceState::leaving, ServiceState::left}) {
    server.state = state;
    server.admin.node_status.ready = false;
    CHECK(ask(server, "/healthz") ==
          "HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: "
          "nosniff\r\nCache-Control: no-cache\r\n"
          "Content-Length: 6\r\n\r\nalive\n");
  }
}

TEST_CASE("a node is ready as an active member with a lease") {
  ServerDouble server;
  const auto answer = ask(server, "/readyz");
  CHECK(status_of(answer) == "200");
  CHECK(body_of(answer) == "ready\n");
}

TEST_CASE("/readyz looks at the state anew for every request") {
  ServerDouble server;
  for (const bool ready : {true, false, true}) {
    server.admin.node_status.ready = ready;
    CHECK(status_of(ask(server, "/readyz")) == (ready ? "200" : "503"));
  }
}

TEST_CASE("a node that is not ready says why, in text") {
  struct Case {
    const char* reason;
    std::function<void(ServerDouble&)> happens;
  };
  for (const Case& each :
       {Case{"has no contact with a majority of the voters, so it holds no lease", [](ServerDouble&) {}},
        Case{"is leaving", [](ServerDouble& server) { set_own_state(server.admin, dht::NodeState::leaving); }},
        Case{"counts this node as down",
             [](ServerDouble& server) { set_own_state(server.admin, dht::NodeState::down); }},
        Case{"in no cluster at the moment",
             [](ServerDouble& server) { server.admin.node_status.id = dht::NodeId{3}; }}}) {
    CAPTURE(each.reason);
    ServerDouble server;
    server.admin.node_status.ready = false;
    each.happens(server);
    const auto answer = ask(server, "/readyz");
    CHECK(status_of(answer) == "503");
    CHECK(field_of(answer, "Retry-After") == "1");
    CHECK(field_of(answer, "Content-Type") == "text/plain; charset=utf-8");
    CHECK(contains(body_of(answer), each.reason));
  }
}

TEST_CASE("a node without a cluster refuses requests, and says everywhere what it waits for") {
  ServerDouble server;
  server.admin.node_status.ready = false;
  server.admin.node_status.search =
      dht::SearchView{.found = 1, .needed = 2, .addresses = {{{"b", 1}, "nobody there"}}, .summary = "It looks for b."};
  CHECK(body_of(ask(server, "/readyz")) == "Not ready. It looks for b.\n");
  server.table.fail_next(dht::Errc::no_cluster);
  const auto refused = ask(server, "/db/key");
  CHECK(status_of(refused) == "503");
  CHECK(field_of(refused, "Retry-After") == "1");
  const auto json = nlohmann::json::parse(body_of(refused));
  CHECK(json.at("error") == "no_cluster");
  CHECK(json.at("message") == "The request was not carried out: this node has no cluster yet. It looks for b.");
  const auto search = nlohmann::json::parse(body_of(ask(server, "/dht/status"))).at("search");
  CHECK(search.at("needed") == 2);
  CHECK(search.at("addresses").at(0).at("fault") == "nobody there");
  CHECK(status_of(ask(server, "/healthz")) == "200");
}

TEST_CASE("a node that has left says so, even if its recent status is older than the leave") {
  ServerDouble server;
  server.table.fail_next(dht::Errc::no_cluster);
  CHECK(contains(ask(server, "/kv/key"), "this node has left its cluster"));
  server.admin.node_status.ready = false;
  server.admin.node_status.outage = "The cause.";
  server.table.fail_next(dht::Errc::no_cluster);
  CHECK(contains(ask(server, "/kv/key"), "this node is not ready. The cause."));
}

TEST_CASE("a node that is stopping is not ready, even if it still serves") {
  ServerDouble server;
  for (const auto state : {ServiceState::leaving, ServiceState::left}) {
    server.state = state;
    const auto answer = ask(server, "/readyz");
    CHECK(status_of(answer) == "503");
    CHECK(contains(body_of(answer), "stopping"));
  }
}

TEST_CASE("HEAD answers as GET without the body, and other methods are refused") {
  ServerDouble server;
  server.admin.node_status.ready = false;
  for (const char* path : {"/healthz", "/readyz"}) {
    CAPTURE(path);
    const auto get = ask(server, path);
    CHECK(ask(server, path, "HEAD") == get.substr(0, get.size() - body_of(get).size()));
    CHECK(status_of(ask(server, path, "OPTIONS")) == status_of(get));
    for (const char* method : {"POST", "PUT", "DELETE"}) {
      const auto answer = ask(server, path, method);
      CHECK(status_of(answer) == "405");
      CHECK(field_of(answer, "Allow") == "GET, HEAD, OPTIONS");
    }
  }
  CHECK(status_of(ask(server, "/healthz/")) == "404");
}

TEST_CASE("if the only copy is on a member that is down, the message names that member and says what to do") {
  ServerDouble server;
  give_away(server.admin, "k", dht::NodeState::down);
  for (const char* method : {"GET", "PUT", "DELETE"}) {
    CAPTURE(method);
    const auto message = refusal_of(server, "k", method);
    for (const char* part :
         {"not carried out", "only copy", "\"b\" (there:1)", "Start that member", "POST /dht/forget?name=NAME"}) {
      CAPTURE(part);
      CHECK(contains(message, part));
    }
  }
  CHECK_FALSE(contains(refusal_of(server, "other"), "only copy"));
}

TEST_CASE("that message follows a custom partitioner") {
  const TenantPartitioner tenants;
  ServerDouble server;
  server.admin.set_partitioner(&tenants);
  std::string neighbour;
  for (int number = 0; dht::HashSlotPartitioner().partition_of(neighbour, 1024) != tenants.partition_of("k", 1024);
       ++number)
    neighbour = std::to_string(number);
  give_away(server.admin, neighbour, dht::NodeState::down);
  CHECK(contains(refusal_of(server, "k"), "only copy"));
  CHECK_FALSE(contains(refusal_of(server, neighbour), "only copy"));
}

TEST_CASE("if that member had its entries in memory, the message does not ask to start it") {
  ServerDouble server;
  give_away(server.admin, "k", dht::NodeState::down, false);
  const auto message = refusal_of(server, "k");
  CHECK(contains(message, "only copy of this key is at member \"b\""));
  CHECK(contains(message, "in memory, so it is lost"));
  CHECK(contains(message, "POST /dht/forget?name=NAME"));
  CHECK_FALSE(contains(message, "Start that member"));
}

TEST_CASE("a conditional read of such a key gets the same message") {
  ServerDouble server;
  give_away(server.admin, "k", dht::NodeState::down);
  server.table.fail_next(dht::Errc::not_applied);
  CHECK(contains(server.exchange("GET /db/k HTTP/1.1\r\nHost: a\r\nIf-None-Match: \"1\"\r\n\r\n"), "only copy"));
}

TEST_CASE("a node without a lease says so, whichever member has the key") {
  ServerDouble server;
  give_away(server.admin, "k", dht::NodeState::down);
  server.admin.node_status.ready = false;
  CHECK(contains(refusal_of(server, "k"), "this node holds no lease"));
  CHECK(contains(refusal_of(server, "other"), "this node holds no lease"));
}

TEST_CASE("if no primary took a request in time, the message says so") {
  ServerDouble server;
  give_away(server.admin, "k", dht::NodeState::active);
  CHECK(contains(refusal_of(server, "k"), "no primary took it in time"));
  set_own_state(server.admin, dht::NodeState::leaving);
  server.admin.node_status.ready = false;
  CHECK(contains(refusal_of(server, "k"), "no primary took it in time"));
}

TEST_CASE("a member is safe to stop only if the others have all data and could bear a crash") {
  ServerDouble server;
  const auto reason = [&] {
    const auto answer = ask(server, "/dht/safe-to-stop");
    if (status_of(answer) == "200") return body_of(answer);
    CHECK(status_of(answer) == "503");
    const auto json = nlohmann::json::parse(body_of(answer));
    CHECK(json.at("error") == "not_safe_to_stop");
    return json.at("message").get<std::string>();
  };
  const auto says = [&](std::string_view part) { return reason().find(part) != std::string::npos; };
  auto& status = server.admin.node_status;
  CHECK(reason() == "safe\n");
  change_map(server.admin, [](dht::ClusterMap& map) { map.settings.replicas = 2; });
  status.members = {{.id = status.id, .name = "a", .lease = true, .only_copy = 7}};
  CHECK(says("Only this node has a copy of 7 partitions"));
  CHECK(contains(body_of(ask(server, "/readyz")), "ready\nOnly this node has the current copy of 7 partitions"));
  change_map(server.admin, [](dht::ClusterMap& map) { map.settings.replicas = 1; });
  CHECK(body_of(ask(server, "/readyz")) == "ready\n");
  status.members[0].only_copy = 0;
  CHECK(reason() == "safe\n");
  CHECK(body_of(ask(server, "/readyz")) == "ready\n");
  status.moving = 3;
  CHECK(says("3 partitions are moving"));
  status.under_replicated = 4;
  CHECK(says("4 partitions have fewer copies"));
  status.members = {{dht::NodeId{2}, "b", {}, "", dht::NodeState::down, false}};
  CHECK(says("\"b\" is down"));
  status.members[0] = {dht::NodeId{2}, "b", {}, "", dht::NodeState::active, false};
  CHECK(says("\"b\" is not answering"));
  server.state = ServiceState::leaving;
  CHECK(says("This node is not ready"));
}
