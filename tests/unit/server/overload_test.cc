// Fairness between connections: shares of memory, and turns.
#include <ctime>
#include <list>

#include <doctest/doctest.h>

#include "listener/hoarding_detector.h"
#include "listener/turn_keeper.h"
#include "support/served_table.h"

namespace dhtd::testing {
namespace {

constexpr std::size_t kPoolBytes = 4 << 20;
const std::string kLargePutHead =
    "PUT /kv/k HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\nExpect: 100-continue\r\n\r\n";

struct SmallPool : ServerDouble {
  SmallPool() : ServerDouble({}, {.request_memory_bytes = kPoolBytes}) {}
  Wire& connect() { return others.emplace_back(router, shared); }

  std::list<Wire> others;
};

TEST_CASE_FIXTURE(SmallPool, "greedy connections get equal shares, and leave room for a modest one") {
  std::list<listener::MemoryShare> greedy;
  for (int i = 0; i < 10; ++i)
    greedy.emplace_back(shared.memory, shared.audit);
  for (std::size_t bytes = 0; bytes < kPoolBytes; bytes += 1000) {
    for (listener::MemoryShare& share : greedy)
      share.try_hold(bytes);
  }
  CHECK(greedy.back().charged_bytes() > kPoolBytes / 11);
  CHECK(listener::MemoryShare(shared.memory, shared.audit).try_hold(kPoolBytes / 40));
  greedy.clear();
  CHECK(shared.memory.used_bytes() == 0);
}

TEST_CASE_FIXTURE(SmallPool, "one request at a time may be larger than the pool") {
  const std::string head = "POST /batch HTTP/1.1\r\nHost: a\r\nContent-Length: 100000000\r\n\r\n";
  CHECK(connect().exchange(head).empty());
  CHECK(status_of(connect().exchange(head)) == "503");
  CHECK(status_of(connect().exchange(kLargePutHead)) == "100");
}

TEST_CASE_FIXTURE(SmallPool, "without memory large requests get a 503 at once, and small ones are served") {
  table.put("large", std::string(1'000'000, 'v'));
  for (int i = 0; i < 3; ++i)
    REQUIRE(status_of(connect().exchange(kLargePutHead)) == "100");
  for (const std::string& request : {kLargePutHead, http_request("GET /kv/large")}) {
    const std::string answer = connect().exchange(request);
    CHECK(status_of(answer) == "503");
    CHECK(field_of(answer, "Retry-After") == "1");
  }
  CHECK(status_of(exchange(http_request("PUT /kv/small", "v"))) == "201");
  CHECK(status_of(others.front().exchange(std::string(1'000'000, 'v'))) == "201");
  CHECK(status_of(exchange(http_request("GET /kv/large"))) == "200");
}

TEST_CASE("pipelines on a key that makes them wait leave room for another client") {
  HeldDouble server({{.max_value_bytes = 100}}, {.request_memory_bytes = kPoolBytes});
  std::list<Wire> greedy;
  for (int i = 0; i < 50; ++i) {
    Wire& wire = greedy.emplace_back(server.router, server.shared, server.limits);
    for (int j = 0; j < 128; ++j)
      wire.send(get(1));
  }
  CHECK(server.table.gets.size() <= kPoolBytes / listener::kBytesPerRequest + 3 * greedy.size());
  server.wire.send(get(2));
  CHECK(server.table.gets.back().key == "2");
}

TEST_CASE("a batch keeps one window of values, even if earlier values were small") {
  HeldDouble server({{.max_value_bytes = 100}});
  std::string lines;
  for (int i = 0; i < 10; ++i)
    lines += R"({"op":"get","key":")" + std::to_string(i) + "\"}\n";
  server.wire.send(http_request("POST /batch", lines));
  REQUIRE(server.table.gets.size() == 10);
  std::string answers;
  for (std::size_t i = 0; i < server.table.gets.size(); ++i) {
    server.table.answer(i, server.table.gets[i].key + std::string(400'000, 'v'));
    CHECK(server.wire.session().output().size() < 1 << 20);
    answers += server.wire.receive();
  }
  std::string order;
  for (std::size_t at = 0; (at = answers.find("\"value\":\"", at + 1)) != std::string::npos;)
    order += answers[at + 9];
  CHECK(order == "0123456789");
}

TEST_CASE("waiting reads end when their client has gone, even if the connection takes no more input") {
  ServedOptions options;
  options.limits.max_in_flight = 1;
  options.timeouts.linger = std::chrono::milliseconds(20);  // makes sweeps frequent
  Server server(options);
  Client client(server);
  client.send(http_request("GET /kv/k") + http_request("GET /kv/k?wait=3600", "", "If-None-Match: \"0\"\r\n"));
  REQUIRE(client.receives("no_such_key"));
  client.socket().close();
  CHECK(server.run_until([&] { return server.listener->connections() == 0; }));
}

TEST_CASE("a slow client is closed only if others lack memory") {
  const auto is_closed = [](std::uint64_t bytes_per_second, std::uint64_t refusals_per_second,
                            std::size_t held = 1000) {
    listener::HoardingDetector detector;
    for (std::uint64_t second = 0; second < 10; ++second) {
      if (detector.observe(std::chrono::seconds(1), {held, second * bytes_per_second, second * refusals_per_second}))
        return true;
    }
    return false;
  };
  CHECK(is_closed(100, 1));
  CHECK_FALSE(is_closed(100, 0));
  CHECK_FALSE(is_closed(600, 1));
  CHECK_FALSE(is_closed(0, 1, 0));
}

TEST_CASE("a client is served before each giant pipeline has had more than two turns") {
  constexpr std::size_t kTurnBytes = 20 * 1024;
  constexpr std::size_t kPipelines = 80;  // more than one step of the worker takes
  const std::string request = get(1, "X-Padding: " + std::string(500, 'x') + "\r\n");
  std::string pipeline;
  while (pipeline.size() < 10 * kTurnBytes)
    pipeline += request;
  Server server;
  const auto answered = [&](HttpOperation operation) {
    return server.requests.counts(static_cast<std::size_t>(operation))[0];
  };
  Client modest(server);
  std::list<Client<Server>> greedy;
  for (std::size_t i = 0; i < kPipelines; ++i)
    greedy.emplace_back(server);
  REQUIRE(server.run_until([&] { return server.listener->connections() == kPipelines + 1; }));
  for (Client<Server>& client : greedy)
    client.send(pipeline);
  REQUIRE(server.run_until([&] { return answered(HttpOperation::get) > 0; }));
  const std::uint64_t before = answered(HttpOperation::get);
  const std::uint64_t two_rounds = 2 * kPipelines * (kTurnBytes / request.size() + 1);
  REQUIRE(before + 2 * two_rounds < kPipelines * pipeline.size() / request.size());
  modest.send(http_request("PUT /kv/modest"));
  REQUIRE(modest.receives("201 Created"));
  CHECK(answered(HttpOperation::get) - before <= two_rounds);
}

TEST_CASE("a turn of over 100 ms of CPU time is logged with its client, and counted") {
  struct Account final : listener::TurnAccount {
    Account() { set_flow(std::make_shared<dht::base::Flow>()); }
    std::string describe() override { return "the heavy client"; }
  } account;
  const auto thread_cpu_ms = [] {
    timespec time{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1'000'000;
  };
  std::string log;
  const dht::LogSink sink = [&log](dht::LogLevel, std::string_view line) { log += line; };
  dht::base::LogBudget budget;
  listener::TurnKeeper turns(budget, sink);
  turns.begin_step();
  turns.enter(account);
  for (const auto end_ms = thread_cpu_ms() + 200; thread_cpu_ms() < end_ms;) {
  }
  CHECK_FALSE(turns.has_time());
  turns.end_step();
  CHECK(log.ends_with("It worked for the heavy client"));
  CHECK(turns.steps().sum_us() >= 100'000);
}

TEST_CASE("connections without a token displace each other, and no client that has one") {
  ServedOptions options;
  options.max_connections = 2;
  options.spare_connections = 2;
  options.shared = kWithTokens;
  Server server(options);
  Client known(server);
  known.send(http_request("PUT /kv/k", "value", "Authorization: Bearer write\r\n"));
  REQUIRE(known.receives("201 Created"));
  std::list<Client<Server>> silent;
  for (int i = 0; i < 6; ++i)
    silent.emplace_back(server);
  CHECK(silent.front().is_closed());
  Client newcomer(server);
  for (Client<Server>* client : {&newcomer, &known}) {
    client->send(http_request("GET /kv/k", "", "Authorization: Bearer read\r\n"));
    CHECK(client->receives("value"));
  }
}

}  // namespace
}  // namespace dhtd::testing
