// What becomes of a member's entries and calls when its Node is destroyed.
#include <chrono>
#include <mutex>
#include <string>
#include <system_error>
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

TEST_CASE("a node that leaves on destruction loses nothing, even with one copy") {
  Node stays{member_options()};
  Warnings warnings;
  {
    NodeOptions options = member_options();
    options.join = to_string(stays.address());
    options.log = warnings.sink();
    options.leave_on_destruction = true;
    Node visitor{options};
    visitor.wait_until_ready();
    for (int i = 0; i < 200; ++i)
      visitor.put("key" + std::to_string(i), "value");
  }
  CHECK(stays.peers().size() == 1);
  CHECK(stays.status().statistics.entries == 200);
  CHECK(warnings.text.empty());
}

TEST_CASE("a member that ends with partitions names the option and the client") {
  Node stays{member_options()};
  Warnings warnings;
  NodeOptions options = member_options();
  options.log = warnings.sink();
  { const Node alone{options}; }
  CHECK(warnings.text.empty());
  Node(options).join(to_string(stays.address()));
  CHECK(warnings.text.find("leave_on_destruction, or use dht::Client") != std::string::npos);
}

TEST_CASE("a node whose loop has stopped does not wait for ever to leave") {
  Node stays{member_options()};
  Warnings warnings;
  {
    asio::io_context loop;
    AsioScheduler scheduler{loop};
    const auto transport = make_tcp_transport({&loop}, {.listen = Address{"127.0.0.1", 0}});
    Node visitor{{.advertise = to_string(transport->listening().value_or(Address{})),
                  .log = warnings.sink(),
                  .leave_on_destruction = true,
                  .leave_timeout = 50ms},
                 {.scheduler = &scheduler, .transport = transport.get()}};
    visitor.join(to_string(stays.address()), [&](const Status&) { loop.stop(); });
    loop.run();
  }
  CHECK(warnings.text.ends_with("It could not leave: its scheduler does not run any more"));
}

TEST_CASE("a listing that waits for its next turn fails when its node is destroyed") {
  asio::io_context never_runs;
  AsioScheduler scheduler{never_runs};
  const auto transport = make_tcp_transport({&never_runs}, {.listen = Address{"127.0.0.1", 0}});
  std::vector<std::error_code> answers;
  {
    Node node{{.advertise = to_string(transport->listening().value_or(Address{})), .partitions = 1024},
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
