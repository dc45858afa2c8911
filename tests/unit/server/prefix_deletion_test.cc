// `DELETE /kv?prefix=`.
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "support/server_double.h"

namespace dhtd::testing::prefix_deletion {
namespace {

constexpr std::string_view kAsShop = "Authorization: Bearer shop\r\n";

TEST_CASE_FIXTURE(ServerDouble, "a prefix is deleted over many pages, also if one hash slot has too many keys") {
  for (int i = 0; i < 1100; ++i) {
    table.put("a/{t}" + std::to_string(i), "");
    table.put("a/" + std::string(100, 'k') + std::to_string(i), "");
  }
  table.put("a", "");
  CHECK(body_of(exchange(http_request("DELETE /kv?prefix=a/"))) == "{\"deleted\":2200}\n");
  CHECK(table.size() == 1);
  CHECK(body_of(exchange(http_request("DELETE /kv?prefix=a/"))) == "{\"deleted\":0}\n");
}

TEST_CASE_FIXTURE(ServerDouble, "a doubtful deletion of a prefix deletes nothing") {
  table.put("a+b", "");
  table.put(access::Database(3).prefix() + "a", "");
  for (const std::string query : {"", "?prefix", "?prefix=", "?db=3", "?prefix=a+", "?prefix=a&b", "?prefix=a&limit=1",
                                  "?prefix=a&prefix=b", "?prefix=a&db=16", "?prefix=%FFdht-database-03"})
    CHECK_MESSAGE(status_of(exchange(http_request("DELETE /kv" + query))) == "400", query);
  CHECK(status_of(exchange(http_request("DELETE /kv?prefix=a", "", "If-Match: *\r\n"))) == "400");
  CHECK(status_of(exchange(http_request("DELETE /kv?prefix=a", "", "Origin: http://other\r\n"))) == "403");
  CHECK(body_of(exchange(http_request("DELETE /kv?prefix=%FF"))) == "{\"deleted\":0}\n");
  CHECK(table.size() == 2);
}

/// A deletion that has got a first page with 100 keys.
struct RunningDeletion : HeldDouble {
  RunningDeletion() : HeldDouble({}, kWithTokens) {
    wire.send(http_request("DELETE /kv?prefix=shop/", "", kAsShop));
    dht::TablePage page{.next = 1};
    for (int i = 0; i < 100; ++i)
      page.entries.push_back({"shop/" + std::to_string(i)});
    std::exchange(table.lists.at(0), nullptr)({}, std::move(page));
    CHECK(wire.receive().empty());
  }

  std::string end_erases(std::error_code error = {}) {
    for (dht::TransactionHandler& handler : std::exchange(table.transactions, {})) {
      dht::TransactionResult result;
      if (!error) result.steps.push_back({.existed = true});
      handler(error, std::move(result));
    }
    return wire.receive();
  }
};

TEST_CASE_FIXTURE(RunningDeletion, "a deletion that stops half-way says how far it has come") {
  REQUIRE(table.transactions.size() == 64);
  std::error_code error;
  SUBCASE("the token is revoked") { shared.control.set_tokens({test_token("read", access::Role::read)}); }
  SUBCASE("the node joins another cluster") {
    dht::ClusterMap other = *admin.map();
    other.cluster = dht::ClusterId{2};
    admin.node_status.map = std::make_shared<const dht::ClusterMap>(other);
  }
  SUBCASE("the node stops") {
    CHECK(end_erases().empty());
    error = dht::Errc::stopped;
  }
  const std::string answer = end_erases(error);
  CHECK(status_of(answer) == "504");
  CHECK(contains(answer, "at least 64."));
  CHECK_FALSE(contains(answer, "nothing"));
  CHECK(contains(shared.log, "(deleted keys: at least 64)"));
  CHECK(table.transactions.empty());
  CHECK(table.lists.size() == 1);
}

TEST_CASE_FIXTURE(RunningDeletion, "a deletion stops when its client disconnects") {
  wire.end_of_input();
  CHECK(status_of(wire.receive()) == "504");
  CHECK(end_erases().empty());
  CHECK(table.transactions.empty());
  CHECK(contains(shared.log, "(deleted keys: at least 64)"));
}

TEST_CASE("a failed deletion answers 503 only if it has certainly deleted nothing") {
  CHECK(status_of(RunningDeletion().end_erases(dht::Errc::not_applied)) == "503");
  CHECK(status_of(RunningDeletion().end_erases(dht::Errc::outcome_unknown)) == "504");
}

}  // namespace
}  // namespace dhtd::testing::prefix_deletion
