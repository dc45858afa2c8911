// Who makes the load, and which requests were slow: the recorder, the reports and their routes, on virtual time.
#include <chrono>
#include <cstdint>
#include <list>
#include <random>
#include <string>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "support/server_double.h"

namespace dhtd::testing::activity_test {
namespace {

using namespace std::chrono_literals;
using activity::Question;
using dht::base::DelayCause;
using Json = nlohmann::json;

/// A node whose clients have no protocol.
struct Observed {
  struct User {
    User(SharedParts& shared, const std::string& token, const std::string& host)
        : login(shared.control, {host}), listed(shared, (login.present_token("", token), login), "redis") {}

    void use(std::string_view key, bool writes = false) const {
      static constexpr std::string_view kOperation = "get";
      listed.client->count_request(kOperation);
      listed.client->note_key(key, writes);
    }

    access::Login login;
    ListedClient listed;
  };

  User& add_user(const std::string& token, const std::string& host = "10.0.0.7") {
    return users.emplace_back(shared, token, host);
  }
  /// Calls `request` with each number up to `count`, spread evenly over a second.
  void run_second(int count, auto request) {
    for (int i = 0; i < count; ++i) {
      shared.time = shared.time + dht::Duration(1s) / count;
      request(i);
    }
    for (const User& user : users)
      user.listed.client->report();
    shared.recorder->tick();
  }
  dht::base::MemberAnswer answer(const Question& question, const std::string& name = "a") {
    return {name, activity::report_of_node(question, shared.activity, shared.large_values)};
  }
  Json report(Question question = {}) {
    question.limit = 10;
    return Json::parse(activity::merge_reports(question, {answer(question)}).json);
  }

  dht::testing::FakeTable table;
  SharedParts shared{table, kWithTokens};
  std::list<User> users;
};

TEST_CASE("a key with 2 % of the requests among a million keys is the hottest within five seconds") {
  for (const int per_s : {1'000, 100'000}) {
    CAPTURE(per_s);
    Observed node;
    const Observed::User& crowd = node.add_user("write");
    const Observed::User& culprit = node.add_user("shop", "10.0.0.9");
    std::minstd_rand random(7);
    for (int second = 0; second < 5; ++second) {
      // A fixed pattern must not hide the key.
      node.run_second(per_s, [&](int i) {
        i % 50 == 49 ? culprit.use("shop/hot", true) : crowd.use("user:" + std::to_string(random() % 1'000'000));
      });
    }
    const Json top = node.report();
    REQUIRE(top["keys"].size() == 1);
    const Json& hot = top["keys"][0];
    CHECK(hot["key"] == "shop/hot");
    CHECK(hot["operations_per_s"].get<double>() == doctest::Approx(per_s * 0.02).epsilon(0.5));
    CHECK(hot["writes_per_s"] == hot["operations_per_s"]);
    CHECK(hot["senders"][0]["token"] == "shop");
    CHECK(hot["senders"][0]["address"] == "10.0.0.9");
    CHECK(top["operations_per_s"].get<double>() == doctest::Approx(per_s).epsilon(0.15));
    REQUIRE(top["prefixes"].size() == 1);
    CHECK(top["prefixes"][0]["prefix"] == "user:");
    CHECK(top["tokens"][0]["requests_per_s"].get<double>() == doctest::Approx(per_s * 0.98));
  }
}

TEST_CASE_FIXTURE(Observed, "after a burst the samples follow a light load, and old keys are forgotten") {
  const User& user = add_user("write");
  run_second(200'000, [&](int) { user.use("burst"); });
  CHECK(shared.recorder->samples().first.size() <= activity::Recorder::kMostSamples);
  for (int second = 0; second < 6; ++second)
    run_second(10, [&](int) { user.use("light"); });
  const Json keys = report()["keys"];
  REQUIRE(keys.size() == 1);
  CHECK(keys[0]["key"] == "light");
  CHECK(keys[0]["operations_per_s"] == 10);
}

TEST_CASE_FIXTURE(Observed, "a report has only the keys and clients below the prefix of the token") {
  const User& all = add_user("write");
  const User& shop = add_user("shop", "10.0.0.9");
  shared.large_values.begin_period();
  run_second(1, [&](int) {
    for (const std::string& key : {std::string("salary"), std::string("shop/a"),
                                   access::Database(3).prefix() + "shop/b", access::Database(3).prefix() + "secret"}) {
      all.use(key);
      shared.large_values.note(key, 2000);
    }
    shop.use("shop/a");
  });
  const Json top = report({.prefix = "shop/"});
  CHECK_FALSE((contains(top.dump(), "salary") || contains(top.dump(), "secret")));
  CHECK((top["keys"].size() == 2 && top["values"].size() == 2 && top["tokens"].size() == 1));
  CHECK((top["keys"][1]["key"] == "shop/b" && top["keys"][1]["db"] == 3));
  CHECK(report({.kind = Question::Kind::clients, .prefix = "shop/"})["clients"].size() == 1);
  report({.kind = Question::Kind::close, .prefix = "shop/", .connection = all.listed.client->id()});
  CHECK_FALSE(all.listed.is_closed);
  report({.kind = Question::Kind::close, .prefix = "shop/", .connection = shop.listed.client->id()});
  CHECK(shop.listed.is_closed);
}

TEST_CASE_FIXTURE(Observed, "long keys with the same beginning stay apart, and any bytes give valid JSON") {
  const User& user = add_user("write");
  std::string beginning = "x";
  while (beginning.size() < 1000)
    beginning += "\xc3\xa4";
  run_second(1, [&](int) {
    for (const std::string& key : {beginning + "a", beginning + "a", beginning + "b", std::string("\xff\0\"", 3)})
      user.use(key);
  });
  const Json keys = report()["keys"];
  REQUIRE(keys.size() == 3);
  CHECK((keys[0]["key"] == beginning.substr(0, 255) && keys[0]["truncated"] == true));
  CHECK(contains(keys.dump(), R"("key64":"/wAi")"));
}

TEST_CASE_FIXTURE(Observed, "clients are sorted by the chosen measure, and many identities take bounded memory") {
  User& large = add_user("shop", "10.0.0.9");
  const User& busy = add_user("write");
  large.listed.used = {.bytes = 5000, .cpu = 30ms};
  run_second(3, [&](int i) { (i == 0 ? large : busy).use("shop/a"); });
  CHECK(report()["clients"][0]["address"] == "10.0.0.7");
  const Json by_cpu = report({.order = Question::Order::cpu})["clients"][0];
  CHECK((by_cpu["address"] == "10.0.0.9" && by_cpu["cpu_ms_per_s"] == 30 && by_cpu["bytes_per_s"] == 5000));

  run_second(10'000, [&](int i) { User(shared, "read", std::to_string(i)).use("a"); });
  CHECK(shared.recorder->usage().first.size() <= activity::Recorder::kMostSenders + 1);
  CHECK(shared.activity.requests_by_token() ==
        std::map<std::string, std::uint64_t>{{"read", 10'000}, {"shop", 1}, {"write", 2}});
}

TEST_CASE_FIXTURE(Observed, "a heavy client is named, even if many light ones came first") {
  constexpr int kLight = static_cast<int>(activity::Recorder::kMostSenders) + 1000;
  SUBCASE("their connections stay open") {
    for (int i = 0; i < kLight; ++i)
      add_user("read", std::to_string(i));
  }
  SUBCASE("their connections have ended") {}
  run_second(2 * kLight, [&](int i) {
    User(shared, "read", std::to_string(i)).use("a");
    if (i < kLight || i >= kLight + 100) return;
    User heavy(shared, "shop", "10.0.0.9");
    heavy.listed.used = {.bytes = 1000};
    heavy.use("shop/a");
  });
  const Json first = report({.order = Question::Order::bytes})["clients"][0];
  CHECK(first["address"] == "10.0.0.9");
  CHECK(first["bytes_per_s"].get<double>() == doctest::Approx(100'000));
  CHECK(report()["tokens"][0]["requests_per_s"].get<double>() == doctest::Approx(2 * kLight));
}

TEST_CASE_FIXTURE(Observed, "the reports of members are added up, and a missing one is named") {
  const User& user = add_user("write");
  run_second(10, [&](int) { user.use("key"); });
  const Question question{.limit = 10};
  const activity::ClusterReport merged = activity::merge_reports(
      question, {answer(question), answer(question, "b"), {"c", {}, "is down"}, {"d", "[no JSON"}});
  const Json top = Json::parse(merged.json);
  CHECK((top["keys"].size() == 1 && top["keys"][0]["operations_per_s"] == 4));
  CHECK(top["keys"][0]["senders"].size() == 1);
  CHECK(top["tokens"][0]["requests_per_s"] == 20);
  CHECK(merged.failures == std::vector<std::string>{R"("c" is down)", R"("d" runs another release)"});
}

TEST_CASE("the largest values are kept for two periods") {
  dht::base::LargeValues values;
  values.note("before the first period", 1 << 20);
  values.begin_period();
  for (std::size_t i = 0; i < 1000; ++i)
    values.note(std::to_string(i), 2000 + i * 7 % 1000);
  values.begin_period();
  REQUIRE(values.recent().size() == dht::base::LargeValues::kMostValues);
  for (const auto& value : values.recent())
    CHECK((value.bytes >= 3000 - dht::base::LargeValues::kMostValues && value.bytes < 3000));
  values.begin_period();
  CHECK(values.recent().empty());
}

TEST_CASE("operations that ran side by side do not count twice") {
  const auto delay = [](DelayCause cause, dht::Duration time) {
    dht::base::Delays delays;
    delays[cause] = time;
    return delays;
  };
  dht::base::RecentDelays recent;
  recent.add({0ms}, {15ms}, delay(DelayCause::failover, 15ms));  // of an earlier request
  recent.add({10ms}, {30ms}, delay(DelayCause::disk, 20ms));
  recent.add({30ms}, {50ms}, delay(DelayCause::forwarding, 20ms));
  recent.add({31ms}, {91ms}, delay(DelayCause::backup, 60ms));
  const dht::base::Delays sum = recent.explain({10ms}, {100ms}, DelayCause::queue);
  CHECK(sum.parts == std::array<dht::Duration, 6>{10ms, 0ms, 60ms, 20ms, 0ms, 0ms});
}

Json ask_server(HeldDouble& server, std::string_view line) {
  server.wire.send(http_request(line, {}, "Authorization: Bearer operate\r\n"));
  server.shared.report_scheduler.timeline().run_for(1ms);
  return Json::parse(body_of(server.wire.receive()));
}

TEST_CASE("a slow request is kept with its key, and logged without it") {
  HeldDouble server({}, kWithTokens);
  const auto read = [&](dht::Duration time) {
    server.wire.send(http_request("GET /kv/shop%2Fsecret?db=2", {}, "Authorization: Bearer shop\r\n"));
    server.shared.time = server.shared.time + time;
    server.table.answer(server.table.gets.size() - 1, "value");
    CHECK(status_of(server.wire.receive()) == "200");
    server.wire.meter().end_step();
  };
  read(9ms);
  read(150ms);
  const Json requests = ask_server(server, "GET /dht/slow")["requests"];
  REQUIRE(requests.size() == 1);
  CHECK((requests[0]["key"] == "shop/secret" && requests[0]["db"] == 2 && requests[0]["operation"] == "get"));
  CHECK((requests[0]["token"] == "shop" && requests[0]["address"] == "10.0.0.7:4711" &&
         requests[0]["duration_ms"] == 150));
  CHECK(server.shared.log == "slow request: http get took 150.000 ms (queue 150.000) for token \"shop\" at 10.0.0.7\n");

  CHECK(ask_server(server, "POST /dht/slow?threshold=5ms")["members"][0]["threshold_ms"] == 5);
  server.wire.meter().end_step();
  for (int i = 0; i < 300; ++i)
    read(9ms);
  read(2s);
  const Json later = ask_server(server, "GET /dht/slow?limit=1000")["requests"];
  CHECK(later.size() == 101);
  CHECK(later[0]["duration_ms"] == 2000);
  for (const char* wrong :
       {"GET /dht/slow?over=soon", "POST /dht/slow", "GET /dht/top?sort=size", "POST /dht/clients?close=7"})
    CHECK(ask_server(server, wrong)["error"] == "bad_request");
  CHECK(ask_server(server, "POST /dht/clients?close=a/7")["error"] == "no_such_client");
}

TEST_CASE("the parameter db selects a database, in which the prefix of the token applies") {
  ServerDouble server({}, kWithTokens);
  const auto ask = [&](std::string_view line, std::string_view token = "shop", std::string_view body = {}) {
    return server.exchange(http_request(line, body, "Authorization: Bearer " + std::string(token) + "\r\n"));
  };
  CHECK(status_of(ask("PUT /kv/shop/a?ttl=60&db=3", "shop", "three")) == "201");
  CHECK(status_of(ask("PUT /kv/shop/a", "shop", "zero")) == "201");
  CHECK(server.table.get(access::Database(3).prefix() + "shop/a")->value.view() == "three");
  CHECK(status_of(ask("PUT /kv/other?db=3")) == "403");
  CHECK(body_of(ask("GET /kv/shop/a?db=0")) == "zero");
  CHECK(status_of(ask("GET /db/shop/a?db=3")) == "400");
  CHECK(contains(ask("POST /batch?db=3", "shop", R"({"op":"get","key":"shop/a"})"), "three"));
  CHECK(contains(ask("GET /kv?db=3&values"), "three"));
  CHECK(contains(ask("GET /kv", "read"), "key64"));
  CHECK_FALSE(contains(ask("GET /kv?db=0", "read") + ask("GET /kv?db=0&sorted", "read"), "key64"));
  for (const char* wrong : {"GET /kv/a?db=16", "GET /kv?db=", "GET /kv/a?db=1&db=2", "GET /dht/export?db=1"})
    CHECK(status_of(ask(wrong, "read")) == "400");
}

}  // namespace
}  // namespace dhtd::testing::activity_test
