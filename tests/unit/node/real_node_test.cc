// Nodes with their own threads and TCP over loopback.

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/node.h>

namespace dht {
namespace {

TEST_CASE("a value that is larger than a transaction can be compared and replaced") {
  dht::Node node{{.listen = "localhost:0", .partitions = 1, .max_value_bytes = 2 * dht::kMaxTransactionBytes}};
  const std::string value(dht::kMaxTransactionBytes + 1, 'v');
  node.put("key", value);
  CHECK(node.put("key", value + "new", {.precondition = dht::Precondition::equals(value)}).existed);
}

TEST_CASE("the largest read of one partition passes a TCP connection") {
  Node first{{.listen = "localhost:0", .partitions = 1, .replicas = 1}};
  Node second{{.listen = "localhost:0"}};
  second.join(to_string(first.address()));
  const std::string value(kDefaultMaxValueBytes, 'v');
  first.put("key", value);
  const std::vector reads(kMaxTotalTransactionBytes / value.size(), TransactionStep::read("key"));
  for (Node* const node : {&first, &second}) {
    const TransactionResult result = node->transact(reads, {.deadline = std::chrono::minutes(1)});
    CHECK((result.steps.back().value == value));
  }
}

TEST_CASE("a node needs nothing but an address to listen on") {
  Node node{{.listen = "localhost:0"}};
  node.put("key", "value");
  CHECK(node.get("key")->value.view() == "value");
  CHECK(node.name() == to_string(node.address()));
}

TEST_CASE("listening on an address that is in use throws system_error") {
  Node node{{.listen = "localhost:0"}};
  CHECK_THROWS_AS(Node{{.listen = to_string(node.address())}}, std::system_error);
}

TEST_CASE("a node that listens on a wildcard address and advertises no other cannot join, nor be joined") {
  Node wild{{.name = "wild", .listen = "0.0.0.0:0"}};
  Node other{{.listen = "127.0.0.1:0"}};
  CHECK_THROWS_AS(wild.join(to_string(other.address())), std::system_error);
  CHECK_THROWS_AS(other.join("127.0.0.1:" + std::to_string(wild.address().port)), std::system_error);
  CHECK(wild.peers().size() == 1);
  CHECK(other.peers().size() == 1);
}

TEST_CASE("nodes join and leave while clients use the others, and every request succeeds") {
  std::vector<std::unique_ptr<Node>> nodes;
  for (int i = 0; i < 3; ++i) {
    nodes.push_back(std::make_unique<Node>(NodeOptions{.listen = "localhost:0", .partitions = 64, .threads = 2}));
  }
  nodes[1]->join(to_string(nodes[0]->address()));
  std::atomic<bool> stop = false;
  std::atomic<int> wrong = 0;
  std::atomic<int> done = 0;
  std::vector<std::thread> clients;
  for (int client = 0; client < 3; ++client) {
    clients.emplace_back([&, client] {
      for (int round = 0; !stop; ++round) {
        const std::string key = std::to_string(client) + "-" + std::to_string(round % 50);
        const std::string value = std::to_string(round);
        Node& writer = *nodes[static_cast<std::size_t>(round % 2)];
        Node& reader = *nodes[static_cast<std::size_t>((round + 1) % 2)];
        std::error_code error;
        writer.put(key, value, error);
        wrong += static_cast<bool>(error);
        const auto entry = reader.get(key, error);
        wrong += error || !entry || entry->value.view() != value;
        ++done;
      }
    });
  }
  for (int round = 0; round < 3; ++round) {
    nodes[2]->join(to_string(nodes[static_cast<std::size_t>(round % 2)]->address()));
    CHECK(nodes[2]->peers().size() == 3);
    nodes[2]->leave();
    CHECK(nodes[0]->peers().size() == 2);
  }
  stop = true;
  for (std::thread& client : clients)
    client.join();
  CHECK(wrong == 0);
  CHECK(done > 0);
}

TEST_CASE("a node can be destroyed at any moment, and every handler is called exactly once") {
  for (int round = 0; round < 30; ++round) {
    auto first = std::make_unique<Node>(NodeOptions{.listen = "localhost:0", .partitions = 64, .threads = 2});
    auto second = std::make_unique<Node>(NodeOptions{.listen = "localhost:0", .partitions = 64, .threads = 2});
    std::atomic<int> answers = 0;
    second->join(to_string(first->address()), [&](Status) { ++answers; });
    for (int i = 0; i < 20; ++i) {
      first->put("k" + std::to_string(i), "v", [&](std::error_code, WriteResult) { ++answers; });
      second->get("k" + std::to_string(i), [&](std::error_code, std::optional<Entry>) { ++answers; });
    }
    if (round % 3 == 0) second->leave([&](Status) { ++answers; });
    (round % 2 == 0 ? first : second).reset();
    first.reset();
    second.reset();
    CHECK(answers == 41 + (round % 3 == 0));
  }
}

}  // namespace
}  // namespace dht
