// What becomes of a member's entries and calls when its Node is destroyed.
#include <chrono>
#include <mutex>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/asio.h>
#include <dht/node.h>

namespace dht::destruction {
namespace {

using namespace std::chrono_literals;

struct Warnings {
  LogSink sink() {
    return [this](LogLevel level, std::string_view line) {
      const std::lock_guard lock(mutex);
      if (level == LogLevel::warning && line.starts_with("this node ends")) text += line;
    };
  }

  std::mutex mutex;
  std::string text;
};

NodeOptions member_options() { return {.listen = "127.0.0.1:0", .partitions = 16, .replicas = 1, .lease = 3s}; }

TEST_CASE("a destroyed node loses nothing, even with one copy") {
  Node stays{member_options()};
  Warnings warnings;
  {
    NodeOptions options = member_options();
    options.join = to_string(stays.address());
    options.log = warnings.sink();
    Node visitor{options};
    visitor.wait_until_ready();
    for (int i = 0; i < 200; ++i)
      visitor.put("key" + std::to_string(i), "value");
  }
  CHECK(stays.peers().size() == 1);
  CHECK(stays.status().statistics.entries == 200);
  CHECK(warnings.text.empty());
}

TEST_CASE("a node that imitates a crash hands nothing over") {
  NodeOptions options = member_options();
  options.leave_on_destruction = false;
  Node stays{options};
  Node(options).join(to_string(stays.address()));
  CHECK(stays.map()->nodes.size() == 2);
  CHECK(stays.status().serving.size() == 8);
}

TEST_CASE("a node without a majority does not wait for its leave_timeout") {
  NodeOptions options = member_options();
  options.leave_on_destruction = false;
  std::optional<Node> founder{std::in_place, options};
  Warnings warnings;
  {
    options = member_options();
    options.log = warnings.sink();
    options.leave_timeout = 1h;
    Node last{options};
    last.join(to_string(founder->address()));
    founder.reset();
  }
  CHECK(warnings.text.ends_with("it has no contact with a majority of the voters"));
}

TEST_CASE("a node whose loop has stopped does not wait for its leave_timeout") {
  NodeOptions options = member_options();
  options.leave_on_destruction = false;  // the visitor is gone by then
  Node stays{options};
  Warnings warnings;
  {
    asio::io_context loop;
    AsioScheduler scheduler{loop};
    const auto transport = make_tcp_transport({&loop}, {.listen = Address{"127.0.0.1", 0}});
    Node visitor{{.advertise = to_string(transport->listening().value_or(Address{})),
                  .log = warnings.sink(),
                  .leave_timeout = 1h},
                 {.scheduler = &scheduler, .transport = transport.get()}};
    visitor.join(to_string(stays.address()), [&](const Status&) { loop.stop(); });
    loop.run();
  }
  CHECK(warnings.text.find("The hand-over has failed: its scheduler does not run any more") != std::string::npos);
}

TEST_CASE("a listing that waits for its next turn fails when its node is destroyed") {
  asio::io_context never_runs;
  AsioScheduler scheduler{never_runs};
  const auto transport = make_tcp_transport({&never_runs}, {.listen = Address{"127.0.0.1", 0}});
  std::vector<std::error_code> answers;
  {
    Node node{
        {.advertise = to_string(transport->listening().value_or(Address{})), .partitions = 1024, .greeting_wait = 0ms},
        {.scheduler = &scheduler, .transport = transport.get()}};
    node.list(0, {}, [&](std::error_code error, const TablePage&) { answers.push_back(error); });
    REQUIRE(answers.empty());
  }
  REQUIRE(answers.size() == 1);
  CHECK(answers.front() == Errc::stopped);
}

TEST_CASE("waiting for a node that finds no cluster throws") {
  Node node{{.listen = "127.0.0.1:0", .join = "nobody.invalid:9876"}};
  CHECK_THROWS_WITH(node.wait_until_ready(20ms), doctest::Contains("is not ready after 20 ms"));
}

}  // namespace
}  // namespace dht::destruction
