// Nodes with a partitioner that the program supplies.

#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/node.h>
#include <dht/partitioner.h>

namespace dht {
namespace {

class ByLength final : public Partitioner {
 public:
  explicit ByLength(std::string_view name = "by-length") : name_(name) {}
  std::string_view name() const noexcept override { return name_; }
  PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return static_cast<PartitionId>(key.size() % partitions);
  }

 private:
  std::string_view name_;
};

TEST_CASE("a node joins only a cluster whose partitioner has the same name") {
  const ByLength by_length;
  Node custom{{.listen = "localhost:0"}, {.partitioner = &by_length}};
  Node usual{{.listen = "localhost:0"}};
  Node same{{.listen = "localhost:0"}, {.partitioner = &by_length}};
  custom.put("key", "value");
  for (const auto& [joiner, host] : {std::pair(&usual, &custom), std::pair(&custom, &usual)}) {
    try {
      joiner->join(to_string(host->address()));
      FAIL("the join was not refused");
    } catch (const std::system_error& error) {
      CHECK(error.code() == Errc::incompatible);
      CHECK(std::string(error.what()).find("partitioner") != std::string::npos);
    }
  }
  same.join(to_string(custom.address()));
  CHECK(same.get("key")->value.view() == "value");
}

TEST_CASE("a transaction takes keys of one hash slot that the partitioner separates") {
  const ByLength by_length;
  NodeOptions options{.listen = "localhost:0"};
  SUBCASE("with the newest protocol version") {}
  SUBCASE("with keep_protocol") { options.keep_protocol = true; }
  Node node{options, {.partitioner = &by_length}};
  node.transact({TransactionStep::put("{a}1", "x"), TransactionStep::put("{a}22", "y")});
  CHECK(node.get("{a}1")->value.view() == "x");
  CHECK(node.get("{a}22")->value.view() == "y");
}

TEST_CASE("a partitioner without a valid name is refused") {
  const ByLength nameless("");
  CHECK_THROWS_AS((Node{{.listen = "localhost:0"}, {.partitioner = &nameless}}), std::invalid_argument);
}

}  // namespace
}  // namespace dht
