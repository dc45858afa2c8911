// The member files of real nodes, on loopback. The test program has its own XDG_STATE_HOME.
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/node.h>

#include "../../temp_directory.h"

namespace dht::testing::member_file_test {
namespace {

namespace fs = std::filesystem;

std::string unused_address() { return to_string(Node({.listen = "127.0.0.1:0", .partitions = 1}).address()); }

NodeOptions crashing_at(const std::string& address) {
  return {.listen = address, .partitions = 4, .leave_on_destruction = false, .greeting_wait = {}};
}

std::ptrdiff_t count_default_files() {
  std::error_code missing;
  const fs::path state = std::getenv("XDG_STATE_HOME");  // NOLINT(concurrency-mt-unsafe): nobody sets it
  return std::distance(fs::directory_iterator(state / "dhtd", missing), fs::directory_iterator());
}

TEST_CASE("a Node has a member file from its join until its leave, and finds its cluster by it") {
  Node first{{.listen = "127.0.0.1:0", .partitions = 4, .leave_on_destruction = false}};
  first.put("key", "value");
  const NodeOptions options = crashing_at(unused_address());
  std::optional<Node> second(std::in_place, options);
  CHECK(count_default_files() == 0);
  second->join(to_string(first.address()));
  CHECK(count_default_files() == 1);  // the first node has port 0

  second.reset();
  second.emplace(options);
  CHECK(second->get("key", {.deadline = std::chrono::seconds(60)})->value.view() == "value");
  second->join(to_string(first.address()));
  second->leave();
  CHECK(count_default_files() == 0);
}

TEST_CASE("a refused connection lets a Node in memory begin an empty table") {
  const TempDirectory directory;
  NodeOptions options = crashing_at(unused_address());
  options.member_file = directory.path() / "member";
  {
    Node first{crashing_at("127.0.0.1:0")};
    first.put("key", "value");
    Node second{options};
    second.join(to_string(first.address()));
  }
  REQUIRE(fs::exists(options.member_file));
  CHECK_FALSE(Node(options).get("key", {.deadline = std::chrono::seconds(60)}));
  CHECK_FALSE(fs::exists(options.member_file));
}

TEST_CASE("the member file can be turned off, and one that cannot be written stops the start") {
  NodeOptions options = crashing_at(unused_address());
  options.member_file = "/nonexistent/member";
  CHECK_THROWS_AS(Node{options}, std::invalid_argument);
  options.member_file = "none";
  Node first{crashing_at("127.0.0.1:0")};
  Node second{options};
  second.join(to_string(first.address()));
  CHECK(count_default_files() == 0);
}

}  // namespace
}  // namespace dht::testing::member_file_test
