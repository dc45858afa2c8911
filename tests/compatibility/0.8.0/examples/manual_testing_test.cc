// The code of libdht/doc/guide/testing.md and extending.md that no other example has.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <doctest/doctest.h>

#include <dht/storage_decorator.h>
#include <dht/table_decorator.h>
#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/simulation.h>
#include <dht/testing/storage_checks.h>

#include "../../examples/patterns/session_store.h"

namespace {

using namespace std::chrono_literals;

TEST_CASE("the README's cluster") {
  // NOLINTBEGIN(bugprone-unchecked-optional-access): the README's code is as short as it can be
  dht::testing::Cluster cluster{{.nodes = 3}};
  cluster.table(0).put("key", "value");
  cluster.crash(0);
  CHECK(cluster.table(1).get("key")->value == "value");
  // NOLINTEND(bugprone-unchecked-optional-access)
}

TEST_CASE("a write whose answer was lost may be applied") {
  dht::testing::FakeTable table;
  SessionStore store{table};
  table.apply_and_fail_next(dht::Errc::outcome_unknown);
  CHECK_THROWS_AS(store.begin("s1", "anna"), std::system_error);
  CHECK(store.user_of("s1") == "anna");
}

TEST_CASE("a session survives the crash of its server") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    dht::testing::Cluster cluster{{.nodes = 3, .seed = seed}};
    CHECK(SessionStore{cluster.table(0)}.begin("s1", "anna"));
    cluster.crash(0);
    cluster.run_for(3s);
    CHECK(SessionStore{cluster.table(1)}.user_of("s1") == "anna");
  }
}

TEST_CASE("a server that is cut off refuses requests until the network heals") {
  dht::testing::Cluster cluster{{.nodes = 3, .durable = true}};
  SessionStore store{cluster.table(0)};
  CHECK(store.begin("s1", "anna"));

  cluster.network().cut(cluster.address(0), cluster.address(1));
  cluster.network().cut(cluster.address(0), cluster.address(2));
  cluster.run_for(3s);
  CHECK_THROWS_AS(store.user_of("s1"), std::system_error);

  cluster.network().heal();
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }));
  CHECK(store.user_of("s1") == "anna");
}

TEST_CASE("a simulated run is clean") {
  const dht::testing::SimulationReport report = dht::testing::simulate({.seed = 7, .nodes = 3});
  CHECK_MESSAGE(report.ending == dht::testing::Ending::clean, report.property << ": " << report.reason);
}

/// Counts the program's own memory against the node's `max_memory_bytes`.
class MyStorage final : public dht::StorageDecorator {
 public:
  MyStorage() : StorageDecorator(dht::make_memory_storage()) {}
  std::uint64_t memory_bytes() const noexcept override { return inner().memory_bytes() + own_bytes; }

  std::atomic<std::uint64_t> own_bytes = 0;
};

class MySubject final : public dht::testing::StorageSubject {
 public:
  dht::Storage& storage() override { return *storage_; }
  void reopen() override {
    storage_.reset();
    storage_ = std::make_unique<MyStorage>();
  }
  bool allows_threads() const override { return true; }

 private:
  std::unique_ptr<dht::Storage> storage_ = std::make_unique<MyStorage>();
};

TEST_CASE("MyStorage passes the storage checks") {
  for (const dht::testing::StorageCheck& check : dht::testing::storage_checks()) {
    MySubject subject;
    if (!dht::testing::applies(check, subject)) continue;
    const std::optional<std::string> wrong = check.run(subject);
    CHECK_MESSAGE(!wrong, check.name << ": " << wrong.value_or(""));
  }
}

TEST_CASE("MyStorage makes the node refuse puts when the program takes the memory") {
  MyStorage storage;
  const auto use_it = [&](const dht::testing::NewProcess& process) {
    process.parts.storage = &storage;
    process.options.max_memory_bytes = 100'000'000;
    return std::shared_ptr<void>();
  };
  dht::testing::Cluster cluster{{.nodes = 1, .on_new_process = use_it}};
  cluster.table(0).put("cart", "book");
  storage.own_bytes = 100'000'000;
  CHECK_THROWS_AS(cluster.table(0).put("name", "Anna"), std::system_error);
  CHECK(cluster.table(0).get("cart"));
}

/// Keeps all keys of a tenant, such as "anna/cart" and "anna/name", in one partition.
class TenantPartitioner final : public dht::Partitioner {
 public:
  std::string_view name() const noexcept override { return "tenant-v1"; }
  dht::PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return dht::hash_slot(key.substr(0, key.find('/'))) % partitions;
  }
};

TEST_CASE("a cluster works with the program's own parts") {
  const TenantPartitioner partitioner;
  const auto use_my_parts = [&](const dht::testing::NewProcess& process) {
    process.parts.storage = std::make_unique<MyStorage>();
    process.parts.partitioner = &partitioner;
    return std::shared_ptr<void>();  // or an object that must outlive the node
  };
  dht::testing::Cluster cluster{{.nodes = 3, .on_new_process = use_my_parts}};
  cluster.table(0).put("anna/cart", "book");
  CHECK(cluster.table(1).get("anna/cart"));
  CHECK(cluster.node(2).map()->settings.partitioner == "tenant-v1");
}

TEST_CASE("simulated runs are clean with the program's own storage") {
  const auto use_my_storage = [](const dht::testing::NewProcess& process) {
    if (process.disk == nullptr) process.parts.storage = std::make_unique<MyStorage>();
    return std::shared_ptr<void>();
  };
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    const auto report = dht::testing::simulate({.seed = seed, .nodes = 3, .on_new_process = use_my_storage});
    CHECK_MESSAGE(report.ending == dht::testing::Ending::clean, report.property << ": " << report.reason);
  }
}

/// Counts the calls of `get`.
class CountingTable final : public dht::TableDecorator {
 public:
  using TableDecorator::TableDecorator;
  ~CountingTable() override { detach_users(); }

  std::atomic<std::uint64_t> gets = 0;

 private:
  dht::OperationId do_get(std::string_view key, const dht::ReadOptions& options, dht::GetHandler handler) override {
    ++gets;
    return inner().get(key, options, std::move(handler));
  }
};

TEST_CASE("a wrapper sees the calls that it overrides, and forwards the others") {
  dht::testing::FakeTable inner;
  CountingTable table{inner};
  table.put("cart", "book");
  CHECK(table.get("cart"));
  CHECK(table.gets == 1);
}

}  // namespace
