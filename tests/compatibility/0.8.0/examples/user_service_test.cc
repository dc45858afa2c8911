#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "user_service.h"

#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>
#include <dht/typed_table.h>

namespace {

using namespace std::chrono_literals;

/// A route is a function, so its test needs no server. A FakeTable answers inside the call.
struct OneService {
  OneService() { service.follow(table); }

  unsigned post(std::string_view path, std::string_view email, std::string_view header_lines = {}) {
    unsigned status = 0;
    service.add_user({.path = path, .body = email, .table = table, .header_lines = header_lines},
                     [&status](const dht::HttpResponse& response) { status = response.status; });
    return status;
  }

  dht::testing::FakeTable table;
  UserService service;
};

TEST_CASE_FIXTURE(OneService, "a taken id or address changes nothing, not even the count of invitations") {
  const dht::TypedTable<int> invitations{table, "invitations:"};
  CHECK(post("/users/1", "anna@example.com") == 201);
  CHECK(post("/users/2", "ben@example.com", "Invited-By: 1\r\n") == 201);
  CHECK(post("/users/3", "ben@example.com", "Invited-By: 1\r\n") == 409);
  CHECK(post("/users/2", "carl@example.com", "Invited-By: 1\r\n") == 409);
  CHECK(invitations.get("1") == 1);
  CHECK(table.size() == 5);
}

TEST_CASE_FIXTURE(OneService, "a domain is refused while it is blocked") {
  table.put("blocked/example.org", "1");
  CHECK(post("/users/1", "anna@example.org") == 403);
  table.erase("blocked/example.org");
  CHECK(post("/users/1", "anna@example.org") == 201);
}

TEST_CASE("a user that one member has added is found after the crash of that member") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  cluster.run_for(30s);
  UserService service;
  service.follow(cluster.table(0));
  std::optional<dht::HttpResponse> response;
  const auto keep = [&response](dht::HttpResponse given) { response = std::move(given); };
  const auto await_response = [&] {
    cluster.run_until([&] { return response.has_value(); }, 10s);
    return std::exchange(response, std::nullopt).value_or(dht::HttpResponse{.status = 0});
  };

  service.add_user({.path = "/users/7", .body = "anna@example.com", .table = cluster.table(0)}, keep);
  CHECK(await_response().status == 201);
  cluster.crash(0);
  UserService::find_user({.path = "/emails/anna@example.com", .table = cluster.table(1)}, keep);
  CHECK(await_response().body == "7\n");
}

}  // namespace
