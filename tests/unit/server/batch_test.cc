// `POST /batch`: many requests in one, as lines of JSON.
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "model/internal_errors.h"
#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

namespace {

/// The lines of the answer, on a connection that ends after it, so that its body is not in chunks.
std::vector<std::string> run_lines(ServerDouble& server, std::string_view lines) {
  Wire wire(server.router, server.shared);
  std::string body = body_of(wire.exchange("POST /batch HTTP/1.0\r\nContent-Length: " + std::to_string(lines.size()) +
                                           "\r\n\r\n" + std::string(lines)));
  std::vector<std::string> answers;
  for (auto end = body.find('\n'); end != std::string::npos; end = body.find('\n')) {
    answers.push_back(body.substr(0, end));
    body.erase(0, end + 1);
  }
  CHECK(body.empty());
  return answers;
}

std::string version_of(ServerDouble& server, std::string_view key) {
  return "\"version\":\"" + std::to_string(server.table.get(key)->version) + "\"";
}

/// Sends an atomic batch that puts `value` under `count` keys.
std::string put_atomically(ServerDouble& server, const std::string& prefix, std::size_t count,
                           const std::string& value) {
  std::string lines;
  for (std::size_t i = 0; i < count; ++i)
    lines += R"({"op":"put","key":")" + prefix + std::to_string(i) + R"(","value":")" + value + "\"}\n";
  return server.exchange(http_request("POST /batch?atomic", lines));
}

}  // namespace

TEST_CASE("each line of a batch has an answer with its own status, in order") {
  ServerDouble server;
  const auto answers = run_lines(server,
                                 "{\"op\":\"put\",\"key\":\"a\",\"value\":\"1\"}\n"
                                 "{\"op\":\"put\",\"key\":\"a\",\"value\":\"2\",\"ttl\":0.5}\r\n"
                                 "\n"
                                 "{\"op\":\"get\",\"key\":\"a\"}\n"
                                 "{\"op\":\"get\",\"key\":\"b\"}\n"
                                 "{\"op\":\"add\",\"key\":\"n\",\"add\":-3}\n"
                                 "{\"op\":\"delete\",\"key\":\"n\"}");
  REQUIRE(answers.size() == 6);
  CHECK(contains(answers[0], "{\"status\":201,\"version\":\""));
  CHECK(answers[1] == "{\"status\":200," + version_of(server, "a") + "}");
  CHECK(answers[2] == "{\"status\":200," + version_of(server, "a") + ",\"ttl\":0.5,\"value\":\"2\"}");
  CHECK(answers[3] ==
        R"({"status":404,"error":"no_such_key","message":"There is no entry with this key.","version":"0"})");
  CHECK(contains(answers[4], "\"value\":\"-3\"}"));
  CHECK(answers[5] == "{\"status\":204}");
}

TEST_CASE("a line of a batch may have conditions, and bytes in base64") {
  ServerDouble server;
  server.table.put("a", "1");
  const auto answers = run_lines(server,
                                 "{\"op\":\"put\",\"key\":\"a\",\"value\":\"2\",\"if_version\":\"1\"}\n"
                                 "{\"op\":\"put\",\"key\":\"a\",\"value\":\"2\",\"if_absent\":true}\n"
                                 "{\"op\":\"put\",\"key\":\"a\",\"value\":\"2\",\"if_" +
                                     version_of(server, "a").substr(1) + "}\n" +
                                     "{\"op\":\"put\",\"key64\":\"/w==\",\"value64\":\"AIA=\",\"if_version\":\"0\"}\n");
  REQUIRE(answers.size() == 4);
  CHECK(contains(answers[0], "{\"status\":412,\"error\":\"precondition_failed\""));
  CHECK(contains(answers[1], "{\"status\":412,"));
  CHECK(contains(answers[2], "{\"status\":200,"));
  CHECK(contains(answers[3], "{\"status\":201,"));
  CHECK(server.table.get("\xff")->value == std::string_view("\0\x80", 2));
}

TEST_CASE("a malformed line has an answer that says what is wrong, and the other lines are carried out") {
  struct Case {
    const char* line;
    const char* part;
  };
  for (const Case& each :
       {Case{"hello", "it is not JSON: see byte 1."},
        Case{"{\"op\":\"get\"", "it is not JSON: see byte 12."},
        Case{"[1]", "it is not a JSON object."},
        Case{"null", "it is not a JSON object."},
        Case{"{\"key\":\"k\"}", "'op' is missing."},
        Case{"{\"op\":\"get\"}", "'key' is missing."},
        Case{"{\"op\":\"put\",\"key\":\"k\"}", "'value' is missing."},
        Case{"{\"op\":\"set\",\"key\":\"k\"}", "'op' must be get, put, delete or add."},
        Case{R"({"op":"load","key":"k","value":"v"})", "the value is no collection."},
        Case{R"({"op":"slice","key":"k","value":"v"})", "a slice without 'first' needs 'if_version'"},
        Case{R"({"op":"scan","key":"k","cursor":-1})", "'cursor' must be the number 'next' of a scan."},
        Case{"{\"op\":\"get\",\"key\":7}", "'key' must be a string."},
        Case{"{\"op\":\"get\",\"key\":{\"a\":1}}", "'key' must be a string."},
        Case{"{\"op\":\"get\",\"key64\":\"?\"}", "'key64' must be a string in base64."},
        Case{"{\"op\":\"get\",\"key\":\"k\",\"key64\":\"\"}", "'key' appears twice."},
        Case{"{\"op\":\"get\",\"key\":\"k\",\"ttl\":1}", "'ttl' has no meaning for the op 'get'."},
        Case{"{\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"ttl\":0}",
             "'ttl' must be a number of seconds above 0, and at most 100 years."},
        Case{"{\"op\":\"add\",\"key\":\"k\",\"add\":1.5}", "'add' must be an integer of 64 bits."},
        Case{"{\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"if_version\":3}",
             "'if_version' must be a string of only digits"},
        Case{"{\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"tll\":3}", "'tll' is no field of a batch."},
        Case{"{\"op\":\"get\",\"key\":\"k\"}{\"op\":\"get\",\"key\":\"k\"}", "--data-binary @FILE keeps them"}}) {
    ServerDouble server;
    const auto answers =
        run_lines(server, std::string(each.line) + "\n{\"op\":\"put\",\"key\":\"good\",\"value\":\"v\"}\n");
    REQUIRE(answers.size() == 2);
    CAPTURE(answers[0]);
    CHECK(
        contains(answers[0], "{\"status\":400,\"error\":\"bad_request\",\"message\":\"The line was not carried out: "));
    CHECK(contains(answers[0], each.part));
    CHECK(contains(answers[1], "{\"status\":201,"));
    CHECK(server.table.size() == 1);
  }
}

TEST_CASE("a field that is null is absent") {
  ServerDouble server;
  const auto answers =
      run_lines(server, "{\"op\":\"put\",\"key\":\"k\",\"value\":\"v\",\"ttl\":null,\"if_version\":null}");
  CHECK(contains(answers.at(0), "{\"status\":201,"));
}

TEST_CASE("an empty batch has an empty answer") {
  ServerDouble server;
  CHECK(server.exchange(http_request("POST /batch")) == server.exchange(http_request("POST /batch?atomic", "\n")));
  CHECK(status_of(server.exchange(http_request("POST /batch"))) == "200");
}

TEST_CASE("lines of different keys run at the same time, and lines of one key one after the other") {
  HeldDouble server({{.max_value_bytes = 100}});
  server.exchange(
      http_request("POST /batch",
                   "{\"op\":\"get\",\"key\":\"a\"}\n{\"op\":\"get\",\"key\":\"b\"}\n{\"op\":\"get\",\"key\":\"a\"}\n"));
  REQUIRE(server.table.gets.size() == 2);
  server.table.answer(1, "second");
  CHECK(server.wire.receive().empty());
  server.table.answer(0, "first");
  const std::string answer = server.wire.receive();
  CHECK(answer.find("first") < answer.find("second"));
  CHECK(server.table.gets.size() == 3);
}

TEST_CASE("puts of one partition run together, but each has its own result") {
  const auto put = [](std::string key) {
    return R"({"op":"put","value":"v","if_absent":true,"key":")" + key + "\"}\n";
  };
  const std::string three = put("{t}a") + put("{t}b") + put("{t}c");
  SUBCASE("a condition or a size fails only its own line") {
    for (const auto& [key, status] :
         {std::pair<std::string, std::string>("{t}old", "412"), {"{t}" + std::string(70'000, 'k'), "413"}}) {
      ServerDouble server;
      server.table.put("{t}old", "old");
      const auto answers = run_lines(server, put(key) + three);
      CHECK(contains(answers.at(0), "{\"status\":" + status));
      CHECK(answers.at(2) == "{\"status\":201," + version_of(server, "{t}b") + "}");
      CHECK(server.table.size() == 4);
    }
  }
  SUBCASE("the keys may have different slots, and a key that is locked for long fails no other line") {
    HeldDouble server;
    const auto partition_of = [&server](const std::string& key) {
      return dht::HashSlotPartitioner().partition_of(key, server.admin.map()->settings.partitions);
    };
    std::string other = "k";
    for (int i = 0; partition_of(other) != partition_of("t") || dht::hash_slot(other) == dht::hash_slot("t"); ++i)
      other = "k" + std::to_string(i);
    server.exchange(http_request("POST /batch", three + put(other)));
    REQUIRE(server.table.transactions.size() == 1);
    server.table.transactions.front()(dht::base::kKeyIsLocked, {});
    server.wire.receive();
    CHECK(server.table.writes.size() == 4);
  }
  SUBCASE("puts with an unknown outcome are not repeated") {
    HeldDouble server;
    server.exchange(http_request("POST /batch", three + put("{t}d")));
    REQUIRE(server.table.transactions.size() == 1);
    server.table.transactions.front()(dht::Errc::outcome_unknown, {});
    const std::string answers = body_of(server.wire.receive());
    CHECK(std::ranges::count(answers, '\n') == 4);
    CHECK(answers.starts_with("{\"status\":504,"));
    CHECK(server.table.writes.empty());
  }
}

TEST_CASE("a batch stores keys that share a hash slot only in database 0") {
  ServerDouble server;
  std::string lines;
  for (const std::string key : {"t", "{t}a", "{t}b", "{t}c"})
    lines += R"({"op":"put","value":"v","key":")" + key + "\"}\n";
  server.exchange(http_request("POST /batch?db=1", lines));
  CHECK(server.table.size() == 4);
}

TEST_CASE("a batch reads only as many values at a time as fit into memory") {
  HeldDouble server;
  std::string lines;
  for (int i = 0; i < 100; ++i)
    lines += "{\"op\":\"get\",\"key\":\"" + std::to_string(i) + "\"}\n";
  server.exchange(http_request("POST /batch", lines));
  CHECK(server.table.gets.size() == 1);  // its value may have 1 MiB
  server.table.answer(0, "small");
  CHECK(server.table.gets.size() > 20);
}

TEST_CASE("an atomic batch does everything or nothing, and names the request that failed") {
  ServerDouble server;
  const auto exchange = [&](std::string_view lines) {
    return server.exchange(http_request("POST /batch?atomic", lines));
  };
  const std::string done = exchange(
      "{\"op\":\"put\",\"key\":\"a\",\"value\":\"1\"}\n{\"op\":\"add\",\"key\":\"a\",\"add\":4}\n"
      "{\"op\":\"get\",\"key\":\"b\"}\n{\"op\":\"delete\",\"key\":\"b\"}\n");
  CHECK(status_of(done) == "200");
  CHECK(contains(done, "\"value\":\"5\"}\n{\"status\":404,"));
  CHECK(contains(done, "{\"status\":204}\n"));

  const std::string failed = exchange(
      "{\"op\":\"delete\",\"key\":\"a\"}\n{\"op\":\"put\",\"key\":\"b\",\"value\":\"1\",\"if_version\":\"7\"}\n");
  CHECK(status_of(failed) == "412");
  CHECK(contains(failed, "{\"error\":\"precondition_failed\",\"message\":\"Request 2 of the batch: "));
  CHECK(server.table.get("a")->value == "5");
}

TEST_CASE("an atomic batch with a malformed line or a reserved key changes nothing") {
  ServerDouble server;
  const std::string good = "{\"op\":\"put\",\"key\":\"a\",\"value\":\"1\"}\n";
  const std::string malformed = server.exchange(http_request("POST /batch?atomic", good + "\n{}\n"));
  CHECK(status_of(malformed) == "400");
  CHECK(contains(malformed, "Request 2 of the batch: Nothing was changed: 'op' is missing."));
  const std::string reserved =
      server.exchange(http_request("POST /batch?atomic", good + R"({"op":"get","key64":"/2RodC10cmFuc2FjdGlvbi14"})"));
  CHECK(status_of(reserved) == "400");
  CHECK(contains(reserved, "'dht-transaction-' are reserved"));
  CHECK(server.table.size() == 0);
}

TEST_CASE("an atomic batch has limits for each partition, and larger ones for the whole") {
  ServerDouble server;
  CHECK(contains(put_atomically(server, "key", dht::kMaxTotalTransactionSteps + 1, "v"), "at most 65536 lines"));
  const std::string crowded = put_atomically(server, "{key}", dht::kMaxPartitionSteps + 1, "v");
  CHECK(status_of(crowded) == "413");
  CHECK(contains(crowded, "In one partition it writes at most 8 MiB, and has at most 8192 lines"));
  CHECK(status_of(put_atomically(server, "{key}", 1000, std::string(8500, 'v'))) == "413");
  CHECK(server.table.size() == 0);
  CHECK(status_of(put_atomically(server, "key", 2000, std::string(4300, 'v'))) == "200");
  CHECK(server.table.size() == 2000);
  CHECK(status_of(put_atomically(server, "{key}", dht::kMaxPartitionSteps, "v")) == "200");
}

TEST_CASE("an atomic batch that an unraised member of release 0.8.0 refuses tells what to do") {
  ServerDouble server;
  server.table.fail_next(dht::Errc::different_slots);
  CHECK(contains(put_atomically(server, "key", 2, "v"), "run 'dht raise-protocol'"));
  CHECK(server.table.size() == 0);
}

TEST_CASE("an atomic batch that is not applied names the member that is down, whichever key it has") {
  ServerDouble server;
  dht::ClusterMap map = *server.admin.map();
  map.nodes.push_back({dht::NodeId{2}, "absent", {"localhost", 9877}, dht::NodeState::down});
  std::vector<dht::PartitionRecord> partitions(map.partitions.begin(), map.partitions.end());
  partitions.at(dht::HashSlotPartitioner().partition_of("key1", map.settings.partitions)).primary = dht::NodeId{2};
  map.partitions = std::move(partitions);
  server.admin.node_status.map = std::make_shared<const dht::ClusterMap>(std::move(map));
  server.table.fail_next(dht::Errc::not_applied);
  CHECK(contains(put_atomically(server, "key", 3, "v"), "absent"));
}

TEST_CASE("a batch may be larger than a value, up to its own limit") {
  http::Limits limits;
  limits.max_value_bytes = 10;
  limits.max_batch_bytes = 50;
  ServerDouble server(limits);
  const std::string line = "{\"op\":\"put\",\"key\":\"a\",\"value\":\"1\"}\n";
  CHECK(status_of(server.exchange(http_request("POST /batch", line))) == "200");
  const std::string answer = server.exchange(http_request("POST /batch", line + line));
  CHECK(status_of(answer) == "413");
  CHECK(contains(answer, "No line of the batch was carried out: it is over the limit of 50 bytes"));
}

TEST_CASE("a web page of another site cannot send a batch") {
  ServerDouble server;
  const std::string line = "{\"op\":\"put\",\"key\":\"a\",\"value\":\"1\"}\n";
  CHECK(status_of(server.exchange(http_request("POST /batch", line, "Origin: http://evil\r\n"))) == "403");
  CHECK(server.table.size() == 0);
}
