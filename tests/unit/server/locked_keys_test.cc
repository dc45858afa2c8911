// The errors for locked keys, and `GET /dht/where`, name the intent and its home.
#include <string>
#include <string_view>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "support/server_double.h"

namespace dhtd::testing::locked_keys_test {
namespace {

using dht::base::key_fingerprint;

struct WithLocks : ServerDouble {
  WithLocks() {
    const std::string in_database = dht::RedisDatabase(3).prefix() + "c";
    admin.intents().set(admin.id(),
                        {{.transaction = 1, .home = 4, .age_ms = 9000, .keys = {key_fingerprint(in_database)}},
                         {.transaction = 0xab,
                          .partition = 7,
                          .home = 9,
                          .age_ms = 5000,
                          .key_count = 2,
                          .keys = {key_fingerprint("b"), key_fingerprint("{tag}1")}}},
                        {});
  }
  nlohmann::json where(const std::string& query) {
    return nlohmann::json::parse(body_of(exchange(http_request("GET /dht/where?" + query))));
  }
  std::string refusal(std::string_view line, std::string_view body = {}) {
    table.fail_next(dht::Errc::not_applied);
    return exchange(http_request(line, body));
  }
};

TEST_CASE_FIXTURE(WithLocks, "where names the intent of exactly this key") {
  CHECK(
      where("key=b").at("intent") ==
      nlohmann::json::parse(
          R"({
      "transaction": "00000000000000ab", "count": 2, "duration_ms": 5000, "home": 9, "home_primary": "this",
      "message": "The intent of transaction 00000000000000ab has locked 2 keys of partition 7 for 5 s. It waits for )"
          R"(its home, partition 9, whose primary is \"this\". Start any member that is down; otherwise see 'dht status'."})"));
  CHECK(where("key=c&db=3").at("intent").at("home") == 4);
  CHECK(where("key=%7Btag%7D1").contains("intent"));
  for (const char* query : {"key=%7Btag%7D2", "key=c", "key=b&db=3"})
    CHECK_FALSE(where(query).contains("intent"));
}

TEST_CASE_FIXTURE(WithLocks, "the error for a locked key names its intent, and not the oldest one") {
  for (const char* line : {"GET /kv/b", "PUT /kv/b", "GET /kv/b?field=f", "PUT /kv/b?field=f"}) {
    const std::string answer = refusal(line);
    CHECK(status_of(answer) == "503");
    CHECK_MESSAGE(contains(answer, "is locked. The intent of transaction 00000000000000ab"), answer);
  }
  const std::string batch = R"({"op":"put","key":"a","value":"v"})"
                            "\n"
                            R"({"op":"put","key":"b","value":"v"})";
  CHECK(contains(refusal("POST /batch?atomic", batch), "transaction 00000000000000ab"));
  CHECK_FALSE(contains(refusal("GET /kv/a"), "locked"));
  CHECK(contains(refusal("GET /kv"), "It may have waited for a locked key"));
}

TEST_CASE("an intent counts only while its reporter is the primary, and its home may be unknown") {
  const FakeAdmin admin;
  const dht::ClusterMap& map = *admin.node_status.map;
  KnownIntents intents;
  intents.set(dht::NodeId{2}, {{.keys = {key_fingerprint("a")}}}, {});
  intents.set(admin.id(), {{.partition = 1'000'000, .keys = {key_fingerprint("a")}}}, {});
  CHECK_FALSE(intents.of_key("a", map));
  CHECK_FALSE(intents.oldest(map));
  CHECK(contains(describe_intent({.home = 1'000'000}, map), "its home, partition 1000000. "));
}

}  // namespace
}  // namespace dhtd::testing::locked_keys_test
