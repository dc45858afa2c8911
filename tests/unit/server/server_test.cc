// dht::Server: its life from start to end, and the table of its program.
#include <atomic>
#include <csignal>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <dht/rocksdb.h>
#include <dht/server.h>
#include <dht/testing/fake_table.h>

#include "../../temp_directory.h"
#include "lifecycle/stable_table.h"
#include "support/embedded.h"

namespace dhtd::testing::embedded {
namespace {

dht::ServerOptions joining(const dht::Server& member) {
  dht::ServerOptions options = small_server();
  options.join = to_string(member.address());
  return options;
}

bool is_whole(const dht::Server& server, std::size_t members) {
  const dht::NodeStatus status = server.status();
  return status.ready && status.members.size() == members && status.healthy == status.map->partitions.size();
}

std::error_code put_error(dht::Server& server) {
  std::error_code error;
  server.table().put("key", "lost", error);
  return error;
}

TEST_CASE("HTTP clients, Redis clients and the program use one table") {
  dht::Server server{small_server()};
  CHECK(put_error(server) == dht::Errc::stopped);
  server.start();
  server.table().put("a", "from the program");
  CHECK(fetch(server, "GET /kv/a").ends_with("\r\n\r\nfrom the program"));
  CHECK(talk_to(server.address(), "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1\r\n2\r\n*1\r\n$4\r\nQUIT\r\n") == "+OK\r\n+OK\r\n");
  CHECK(server.table().get("b").value_or(dht::Entry{}).value == "2");
  CHECK_THROWS_AS(server.start(), std::logic_error);
  server.stop();
  CHECK(put_error(server) == dht::Errc::stopped);
  CHECK_FALSE(server.is_ready());
  CHECK_NOTHROW(server.stop());
}

TEST_CASE("a server installs no signal handler") {
  const auto handler_of = [](int signal) {
    struct sigaction action {};
    sigaction(signal, nullptr, &action);
    return action.sa_handler;
  };
  const auto before = std::pair(handler_of(SIGTERM), handler_of(SIGPIPE));
  dht::Server server{small_server()};
  server.start();
  CHECK((before == std::pair(handler_of(SIGTERM), handler_of(SIGPIPE))));
}

TEST_CASE("a destroyed server has handed over every write that its program saw acknowledged") {
  dht::ServerOptions options = small_server();
  options.replicas = 1;
  dht::Server first{options};
  first.start();
  dht::Server second{joining(first)};
  second.start();
  REQUIRE(comes_true([&] { return second.status().serving.size() == 8; }));
  std::atomic<int> written = 0;
  std::thread writer([&] {
    for (std::error_code error; !error; written += error ? 0 : 1)
      second.table().put(std::to_string(written), "value", error);
  });
  CHECK(comes_true([&] { return written > 100; }));
  second.stop();
  writer.join();
  for (int key = 0; key < written; ++key)
    REQUIRE(first.table().get(std::to_string(key)));

  auto third = std::make_unique<dht::Server>(joining(first));
  third->start();
  REQUIRE(comes_true([&] { return third->status().serving.size() == 8; }));
  third.reset();
  for (int key = 0; key < written; ++key)
    REQUIRE(first.table().get(std::to_string(key)));
}

TEST_CASE("the program's table refuses the copy of a node that an operator has told to leave, until it joins again") {
  dht::Server first{small_server()};
  const auto get = [](const dht::HttpRequest& request, dht::HttpResponder send) {
    request.table.get("key", [send = std::move(send)](std::error_code error, const auto&) mutable {
      send({.status = error ? 503U : 200U});
    });
  };
  dht::Server second{small_server(), {.routes = {{"GET", "/key", get}}}};
  first.start();
  second.start();
  const std::string peer = to_string(first.address());
  REQUIRE(fetch(second, "POST /dht/join", peer).starts_with("HTTP/1.1 200"));
  second.table().put("key", "kept");
  REQUIRE(fetch(second, "POST /dht/leave").starts_with("HTTP/1.1 200"));
  CHECK(put_error(second) == dht::Errc::no_cluster);
  CHECK(fetch(second, "GET /key").starts_with("HTTP/1.1 503"));
  REQUIRE(fetch(second, "POST /dht/join", peer).starts_with("HTTP/1.1 200"));
  CHECK(second.table().get("key").value_or(dht::Entry{}).value == "kept");
  CHECK(fetch(second, "GET /key").starts_with("HTTP/1.1 200"));
}

TEST_CASE("a program lets its server leave, and reads its metrics at any time") {
  dht::Server first{small_server()};
  const dht::NodeMetrics& metrics = first.metrics();
  CHECK_THROWS_WITH(first.leave(), doctest::Contains("does not run"));
  first.start();
  first.table().put("key", "kept");
  dht::Server second{joining(first)};
  second.start();
  REQUIRE(comes_true([&] { return second.status().serving.size() == 8; }));
  first.leave();
  CHECK(put_error(first) == dht::Errc::no_cluster);
  first.stop();
  CHECK(metrics.copied_bytes > 0);
  second.leave();
  CHECK(second.table().get("key").value_or(dht::Entry{}).value == "kept");
}

TEST_CASE("a node that has left refuses clients, except under /db after GET /dht/leave") {
  dht::ServerOptions options = small_server();
  std::string leave = "GET /dht/leave";
  bool keeps_table = false;
  SUBCASE("GET") { keeps_table = true; }
  SUBCASE("POST") { leave = "POST /dht/leave"; }
  SUBCASE("GET with --refuse-after-leave") { options.refuse_after_leave = true; }
  dht::Server first{small_server()};
  dht::Server second{options};
  first.start();
  second.start();
  REQUIRE(fetch(second, "POST /dht/join", to_string(first.address())).starts_with("HTTP/1.1 200"));
  second.table().put("key", "shared");
  REQUIRE(fetch(second, leave).starts_with("HTTP/1.1 200"));
  CHECK(fetch(second, "PUT /db/key", "own").starts_with(keeps_table ? "HTTP/1.1 200" : "HTTP/1.1 503"));
  CHECK(fetch(second, "GET /db/key").ends_with("own") == keeps_table);
  for (const char* line : {"GET /kv/key", "PUT /kv/key", "GET /readyz"}) {
    const std::string answer = fetch(second, line);
    CHECK_MESSAGE((answer.starts_with("HTTP/1.1 503") && answer.find("has left") != std::string::npos), answer);
  }
  CHECK(talk_to(second.address(), "*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n*1\r\n$4\r\nQUIT\r\n")
            .starts_with("-TRYAGAIN the command was not carried out: this node has left its cluster."));
  CHECK(first.table().get("key").value_or(dht::Entry{}).value == "shared");
}

TEST_CASE("a plus in the prefix of a deletion needs an explicit --query-plus") {
  for (const std::optional<bool> is_blank : {std::optional<bool>(), std::optional(true), std::optional(false)}) {
    dht::ServerOptions options = small_server();
    options.query_plus_is_blank = is_blank;
    dht::Server server{options};
    server.start();
    server.table().put("a b", "blank");
    server.table().put("a+b", "plus");
    CHECK(fetch(server, "DELETE /kv?prefix=a+").starts_with(is_blank ? "HTTP/1.1 200" : "HTTP/1.1 400"));
    CHECK(server.table().get("a b").has_value() == (is_blank != true));
    CHECK(server.table().get("a+b").has_value() == (is_blank != false));
  }
}

TEST_CASE("abort ends a server that cannot hand over, and on_end gets the same result as wait") {
  dht::Server first{small_server()};
  first.start();
  dht::ServerOptions options = joining(first);
  options.stop_timeout = std::chrono::milliseconds(1);
  std::error_code told;
  options.on_end = [&](const dht::Status& end) { told = end.code; };
  dht::Server second{options};
  second.start();
  REQUIRE(comes_true([&] { return is_whole(second, 2); }));
  first.abort();
  CHECK(first.wait().code == dht::Errc::cancelled);
  CHECK_THROWS_AS(second.stop(), std::system_error);
  CHECK(second.wait().code == std::errc::timed_out);
  CHECK(told == std::errc::timed_out);
}

TEST_CASE("on_end tells of a stop that hangs, and the server closes when its thread runs again") {
  std::promise<void> entered;
  std::promise<void> released;
  const auto hang = [&](const dht::HttpRequest&, dht::HttpResponder send) {
    entered.set_value();
    released.get_future().wait();
    send({});
  };
  std::promise<dht::Status> told;
  dht::ServerOptions options = small_server();
  options.threads = 1;
  options.stop_timeout = std::chrono::milliseconds(1);
  options.on_end = [&](const dht::Status& end) { told.set_value(end); };
  dht::Server server{options, {.routes = {{"GET", "/hang", hang}}}};
  server.start();
  const auto client = std::async(std::launch::async, [&] { return fetch(server, "GET /hang"); });
  entered.get_future().wait();
  server.begin_stop();
  const dht::Status end = told.get_future().get();
  CHECK(end.code == std::errc::timed_out);
  CHECK(end.message.find("the stop hangs") != std::string::npos);
  released.set_value();
  CHECK(server.wait().code == std::errc::timed_out);
}

TEST_CASE("a server whose port is taken can be started when the port is free") {
  dht::Server first{small_server()};
  first.start();
  dht::ServerOptions options = small_server();
  options.port = first.address().port;
  dht::Server second{options};
  CHECK_THROWS_AS(second.start(), std::runtime_error);
  second.stop();
  first.stop();
  second.start();
  CHECK_FALSE(put_error(second));
}

TEST_CASE("options of a program are checked like flags") {
  const auto refuses = [](dht::ServerOptions options, const char* text) {
    CHECK_THROWS_WITH(dht::Server(std::move(options)).start(), doctest::Contains(text));
  };
  refuses({.port = 0, .join = ",,"}, "--join has no address");
  refuses({.port = 0, .insecure = true, .tokens_file = "tokens"}, "--tokens protects nothing with --insecure");
  refuses({.port = 0, .tls_certificate_file = "certificate.pem"}, "TLS needs both");
  refuses({.port = 0, .max_in_flight = 0}, "--max-in-flight cannot be 0");
  refuses({.port = 0, .idle_timeout = {}}, "--idle-timeout cannot be 0 ms");
  refuses({.port = 0, .data_dir = "data"}, "ServerParts::open_data_dir");
  refuses({.port = 0, .max_open_files = 10}, "ServerOptions::max_open_files");
  dht::Server without_storage{{.port = 0, .data_dir = "data"}, {.open_data_dir = [](const auto&) { return nullptr; }}};
  CHECK_THROWS_AS(without_storage.start(), std::invalid_argument);
}

TEST_CASE("a late cancel hits no operation of the next table") {
  dht::testing::FakeTable former;
  dht::testing::FakeTable next;
  StableTable table;
  std::optional<std::error_code> result;
  table.attach(former);
  const auto old_id = table.wait_for_change("key", 0, std::chrono::hours(1), [](std::error_code, const auto&) {});
  table.detach();
  table.attach(next);
  const auto new_id = table.wait_for_change("key", 0, std::chrono::hours(1),
                                            [&](std::error_code error, const auto&) { result = error; });
  table.cancel(old_id);
  next.advance_time(std::chrono::seconds(1));
  CHECK_FALSE(result);
  table.cancel(new_id);
  next.advance_time(std::chrono::seconds(1));
  CHECK(result == make_error_code(dht::Errc::cancelled));
}

#ifdef DHT_HAS_ROCKSDB
TEST_CASE("the program's table stays valid while its node restarts as a new member") {
  const dht::testing::TempDirectory directory;
  const auto options_for = [&](const char* name, const std::string& join) {
    dht::ServerOptions options = small_server();
    options.name = name;
    options.join = join;
    options.lease = std::chrono::seconds(1);
    options.data_dir = directory.path() / name;
    return options;
  };
  const dht::ServerParts durable{.open_data_dir = dht::make_rocksdb_storage};
  dht::Server first{options_for("a", ""), durable};
  first.start();
  dht::Server second{options_for("b", to_string(first.address())), durable};
  second.start();
  dht::ServerOptions options = options_for("c", to_string(first.address()));
  dht::NodeId former_id{};
  for (const bool is_copied : {true, false}) {
    dht::Server third{options, durable};
    third.start();
    REQUIRE(comes_true([&] { return is_whole(third, 3); }));
    third.table().put("key", is_copied ? "old" : "new");
    options.port = third.address().port;
    former_id = third.status().id;
    third.stop();
    if (is_copied) std::filesystem::copy(options.data_dir, directory.path() / "copy");
  }

  options.data_dir = directory.path() / "copy";
  dht::ServerParts parts = durable;
  SUBCASE("with a data directory") {}
  SUBCASE("with a storage of the program") {
    parts = {.storage = dht::make_rocksdb_storage({.directory = std::exchange(options.data_dir, "")})};
  }
  dht::Server restored{options, parts};
  dht::Table& table = restored.table();
  restored.start();
  std::optional<dht::Entry> entry;
  REQUIRE(comes_true([&] {
    std::error_code error;
    entry = table.get("key", error);
    const dht::NodeStatus status = restored.status();
    return status.ready && status.id != former_id && !error;
  }));
  CHECK(entry.value_or(dht::Entry{}).value == "new");
  const std::string copy = directory.path() / "copy";
  parts = {};
  for (dht::Server* server : {&restored, &second, &first})
    server->abort();
  restored.wait();
  CHECK_NOTHROW(dht::make_rocksdb_storage({.directory = copy}));
}
#endif

}  // namespace
}  // namespace dhtd::testing::embedded
