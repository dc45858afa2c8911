// The requests of an HTTP pipeline take effect in their order. A node tells when a write is already ordered.
#include <algorithm>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/node.h>
#include <dht/rocksdb.h>
#include <dht/testing/cluster.h>

#include "../../temp_directory.h"
#include "base/accounting/flow.h"
#include "support/server_double.h"
#include "support/stepped_table.h"

namespace dhtd::testing::write_order {
namespace {

std::string put(const std::string& key, std::string_view more = {}) {
  return http_request("PUT /kv/" + key, "1", more);
}

struct HttpPipeline : ServerOver<SteppedTable> {
  HttpPipeline() {
    set_members(admin, {});
    send(put("first"));  // the session takes one request at a time until it knows the size of an answer
    finish();
    answers.clear();
  }

  /// Ends an operation, and returns the operations that are in flight afterwards.
  std::string finish(std::error_code error = {}, std::size_t index = 0) {
    table.finish(index, error);
    return send("");
  }
  std::string send(std::string_view requests) {
    answers += exchange(requests);
    return table.in_flight();
  }
  std::string statuses() const {
    std::string all;
    for (std::size_t at = answers.find("HTTP/1.1 "); at != std::string::npos; at = answers.find("HTTP/1.1 ", at + 1))
      all += (all.empty() ? "" : " ") + status_of(answers.substr(at));
    return all;
  }

  std::string answers;
};

TEST_CASE_FIXTURE(HttpPipeline, "the requests that write behind a write in flight go as one group") {
  CHECK(send(put("data") + http_request("DELETE /kv/lock") + put("first") + http_request("POST /kv/n?add=5") +
             http_request("PUT /kv/h?field=f", "v") + http_request("PATCH /kv/absent?ttl=5") +
             http_request("GET /kv/n")) == "data");
  CHECK(finish() == "lock first n h absent");
  CHECK(finish() == "n");
  finish();
  CHECK(statuses() == "201 204 200 200 201 404 200");
  CHECK(answers.ends_with("\r\n\r\n5"));
  CHECK(contains(answers, "ETag: \"" + std::to_string(table.stored.get("first").value_or(dht::Entry()).version)));
}

TEST_CASE_FIXTURE(HttpPipeline, "requests for a partition that stays down stall the pipeline only once") {
  set_members(admin, {.unserved_keys = {"x"}});
  const std::string get = http_request("GET /kv/x");
  CHECK(send(get + put("x") + get + put("first") + get) == "x");
  CHECK(finish(dht::Errc::not_applied) == "first");
  CHECK(finish().empty());
  CHECK(statuses() == "503 503 503 200 503");
}

TEST_CASE_FIXTURE(HttpPipeline, "a client without a pipeline always waits for a failover") {
  set_members(admin, {.unserved_keys = {"x"}});
  send(put("x"));
  finish(dht::Errc::not_applied);
  CHECK(send(put("x")) == "x");
}

TEST_CASE_FIXTURE(HttpPipeline, "reads wait for earlier writes of any key, and writes for earlier reads") {
  CHECK(send(put("mine") + http_request("GET /kv/x") + http_request("GET /kv/y") + http_request("DELETE /kv/lock")) ==
        "mine");
  CHECK(finish() == "x | y");
  CHECK(finish({}, 1) == "x");
  CHECK(finish() == "lock");
  finish();
  CHECK(statuses() == "201 404 404 204");
}

TEST_CASE_FIXTURE(HttpPipeline, "a write does not overtake one that waits for its own key") {
  CHECK(send(put("a") + put("a") + put("b")) == "a");
  CHECK(finish() == "a");
  CHECK(finish() == "b");
}

TEST_CASE_FIXTURE(HttpPipeline, "a group has up to 1,024 requests, and counts as one in flight") {
  dht::ClusterMap map = *admin.map();
  map.least_protocol = dht::kSharedKeysProtocol;
  admin.node_status.map = std::make_shared<const dht::ClusterMap>(std::move(map));
  for (int i = 0; i < 64; ++i) {
    send(put("first"));  // until the session knows that answers are small
    finish();
  }
  std::string load;
  for (int i = 0; i < 3000; ++i)
    load += put("k" + std::to_string(i));
  send(load);
  CHECK(wire.session().in_flight() < 1024 + 128 + 32);
  CHECK(std::ranges::count(finish(), ' ') == 1023);
}

TEST_CASE_FIXTURE(HttpPipeline, "a condition that does not hold fails only its own request of a group") {
  send(put("a") + put("first", "If-None-Match: *\r\n") + put("b", "If-None-Match: *\r\n"));
  CHECK(finish() == "first b");
  CHECK(finish().empty());
  CHECK(statuses() == "201 412 201");
}

TEST_CASE_FIXTURE(HttpPipeline, "after a definite failure the requests of a group go singly") {
  send(put("a") + put("b") + put("c"));
  finish();
  send(put("d"));
  CHECK(finish(dht::Errc::out_of_memory) == "b");
  CHECK(finish(dht::Errc::out_of_memory) == "c");
  CHECK(finish() == "d");
  finish();
  CHECK(statuses() == "201 507 201 201");
}

TEST_CASE_FIXTURE(HttpPipeline, "a group that an unraised member of release 0.8.0 refuses goes singly") {
  send(put("a") + put("b") + put("c"));
  CHECK(finish() == "b c");
  CHECK(finish(dht::Errc::different_slots) == "b");
  CHECK(finish() == "c");
  CHECK(finish().empty());
  CHECK(statuses() == "201 201 201");
}

TEST_CASE_FIXTURE(HttpPipeline, "a write that must read its entry first keeps its place") {
  CHECK(send(put("a") + put("b", "If-None-Match: \"1\", \"2\"\r\n") + put("c")) == "a");
  CHECK(finish() == "b");
  CHECK(finish() == "b");
  CHECK(finish() == "c");
  finish();
  CHECK(statuses() == "201 201 201");
}

TEST_CASE_FIXTURE(HttpPipeline, "a group has one database, and a limited size") {
  const std::string large(200 * 1024, 'v');
  send(put("a") + http_request("PUT /kv/b", large) + http_request("PUT /kv/c", large) + put("d") + put("e?db=1"));
  CHECK(finish() == "b");
  CHECK(finish() == "c d");
  CHECK(finish() == std::string(access::Database(1).prefix()) + "e");
}

TEST_CASE_FIXTURE(HttpPipeline, "the writes that have not begun are refused when the connection must end") {
  send(put("a") + put("b"));
  SUBCASE("stop") { wire.session().stop_taking_requests(); }
  SUBCASE("stall") { wire.session().end_after_stall(); }
  SUBCASE("close") { wire.session().drop_waiting_writes(); }
  CHECK(finish().empty());
  CHECK(statuses() == "201 503");
}

TEST_CASE_FIXTURE(HttpPipeline, "no request waits for a write that is already ordered") {
  table.on_write = [this] { wire.flow().is_write_ordered = true; };
  CHECK(send(put("a") + put("b") + http_request("GET /kv/c")) == "a | b | c");
  CHECK(send(http_request("GET /db/%61")) == "a | b | c");  // but for one of its own key, however that is spelled
  CHECK(finish() == "b | c | a");
}

TEST_CASE_FIXTURE(HttpPipeline, "the only member returns to single writes as soon as they are ordered again") {
  set_members(admin, {.count = 1});
  CHECK(send(put("a") + put("b") + put("c")) == "a");
  table.on_write = [this] { wire.flow().is_write_ordered = true; };
  CHECK(finish() == "b | c");
  CHECK(send(put("d")) == "b | c | d");
}

/// Begins a put, and returns what the node says about its order.
bool is_put_ordered(dht::Table& table, std::string_view value, dht::WriteHandler handler) {
  const auto flow = std::make_shared<dht::base::Flow>();
  const dht::base::FlowScope scope(*flow);
  table.put("k", value, {}, std::move(handler));
  return flow->is_write_ordered;
}

TEST_CASE("a write is not ordered while it waits for a backup, or for a storage that promises no common log") {
  const auto is_ordered_in = [](dht::testing::ClusterOptions options) {
    dht::testing::Cluster cluster(std::move(options));
    return is_put_ordered(cluster.node(0), "v", [](std::error_code, dht::WriteResult) {});
  };
  CHECK(is_ordered_in({.nodes = 1}));
  CHECK_FALSE(is_ordered_in({.nodes = 3}));
  CHECK_FALSE(is_ordered_in({.nodes = 1, .durable = true}));
}

#ifdef DHT_HAS_ROCKSDB
TEST_CASE("on the only member a write is ordered when RocksDB's batch has it, which is later for a large value") {
  const dht::testing::TempDirectory folder;
  dht::Node node({.listen = "127.0.0.1:0", .partitions = 8},
                 {.storage = dht::make_rocksdb_storage({.directory = folder.path() / "data"})});
  node.put("ready", "");
  const auto is_ordered = [&node](std::size_t bytes) {
    std::promise<std::error_code> result;
    const bool ordered = is_put_ordered(
        node, std::string(bytes, 'v'), [&result](std::error_code error, dht::WriteResult) { result.set_value(error); });
    CHECK_FALSE(result.get_future().get());
    return ordered;
  };
  CHECK(is_ordered(10));
  CHECK_FALSE(is_ordered(std::size_t{1} << 20U));
}
#endif

}  // namespace
}  // namespace dhtd::testing::write_order
