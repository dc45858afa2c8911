// A node names the part of a program that breaks a rule.
#include <chrono>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/cluster_membership.h>
#include <dht/storage_decorator.h>
#include <dht/testing/cluster.h>
#include <dht/transport_decorator.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "support/static_nodes.h"

namespace dht::testing::wrong_parts {
namespace {

using namespace std::chrono_literals;
using doctest::Contains;

enum class Mistake : std::uint8_t {
  none,
  throws_after_apply,
  later_inside_call,
  endless_scan,
  scan_without_at,
  no_state,
  partition_not_durable,
  open_throws,
  open_gives_null,
  no_stored,
  no_memory_bytes,
  no_damage,
};

class WrongPartition final : public PartitionStorageDecorator {
 public:
  WrongPartition(std::unique_ptr<PartitionStorage> partition, const Mistake& mistake)
      : PartitionStorageDecorator(std::move(partition)), mistake_(mistake) {}

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    if (mistake_ != Mistake::later_inside_call) return inner().get(key, std::move(later));
    later({});
    return std::nullopt;
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view new_state,
                                          StorageWriteHandler later) override {
    const auto result = inner().apply(changes, new_state, std::move(later));
    if (mistake_ == Mistake::throws_after_apply) throw std::runtime_error("database is locked");
    return result;
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    auto result = inner().scan(from, max_bytes, std::move(later));
    if (result && mistake_ == Mistake::endless_scan) result->chunk.next = from;
    if (result && mistake_ == Mistake::scan_without_at && !result->chunk.entries.empty())
      result->chunk.entries[0].at = 0;
    return result;
  }
  std::string state() const override { return mistake_ == Mistake::no_state ? "" : inner().state(); }
  bool is_durable() const noexcept override {
    return inner().is_durable() && mistake_ != Mistake::partition_not_durable;
  }

 private:
  const Mistake& mistake_;
};

class WrongStorage final : public StorageDecorator {
 public:
  WrongStorage(NodeStorage storage, const Mistake& mistake)
      : StorageDecorator(storage.get()), kept_(std::move(storage)), mistake_(mistake) {}

  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& id, const PartitionOptions& options) override {
    if (mistake_ == Mistake::open_throws) throw std::runtime_error("no such file");
    if (mistake_ == Mistake::open_gives_null) return nullptr;
    return std::make_unique<WrongPartition>(inner().open(id, options), mistake_);
  }
  std::vector<StoredPartitionId> stored() const override {
    return mistake_ == Mistake::no_stored ? std::vector<StoredPartitionId>() : inner().stored();
  }
  std::uint64_t memory_bytes() const noexcept override {
    return mistake_ == Mistake::no_memory_bytes ? 0 : inner().memory_bytes();
  }
  std::string damage() const override { return mistake_ == Mistake::no_damage ? "" : inner().damage(); }

 private:
  NodeStorage kept_;
  const Mistake& mistake_;
};

/// Node 0 has the wrong storage.
struct Wrong {
  ClusterOptions wrapped(ClusterOptions options) {
    options.on_new_process = [this](const NewProcess& process) {
      if (process.node != 0) return nullptr;
      if (!process.parts.storage) process.parts.storage = make_memory_storage();
      process.parts.storage = std::make_unique<WrongStorage>(process.parts.storage, mistake);
      process.parts.partitioner = partitioner;
      process.options.on_failure = [this](std::string_view message) { failure += message; };
      process.options.log = [this](LogLevel level, std::string_view line) {
        if (level == LogLevel::error) errors.emplace_back(line);
      };
      return nullptr;
    };
    return options;
  }
  bool has_logged_only(std::string_view text) const {
    return errors.size() == 1 && errors[0].find(text) != std::string::npos;
  }

  Mistake mistake = Mistake::none;
  const Partitioner* partitioner = nullptr;
  std::string failure;
  std::vector<std::string> errors;
};

std::string key_of_first_node(Cluster& cluster) {
  std::string key = "k";
  while (!scenario::is_primary(cluster, 0, key))
    key += 'k';
  return key;
}

TEST_CASE_FIXTURE(Wrong, "wrong parts: a storage that would abort or hang the node fails, and the others take over") {
  Cluster cluster(wrapped({}));
  put_all(cluster, 0, 50, "v");
  std::error_code error;
  std::string expected;
  SUBCASE("an exception") {
    mistake = Mistake::throws_after_apply;
    cluster.table(0).put(key_of_first_node(cluster), "v", error);
    CHECK(error == Errc::outcome_unknown);
    expected = "PartitionStorage::apply has thrown \"database is locked\"";
  }
  SUBCASE("later inside the call") {
    mistake = Mistake::later_inside_call;
    cluster.table(0).get(key_of_first_node(cluster), error);
    CHECK(error == Errc::not_applied);
    expected = "`later` of PartitionStorage::get was called inside a call";
  }
  SUBCASE("a scan that does not advance") {
    mistake = Mistake::endless_scan;
    cluster.node(0).verify();
    expected = "the scan would never end";
  }
  SUBCASE("open throws in a running node") {
    mistake = Mistake::open_throws;
    cluster.join(cluster.add_node(), 1);
    expected = "Storage::open has thrown \"no such file\"";
  }
  cluster.run_for(10s);
  CHECK_MESSAGE(failure.find(expected) != std::string::npos, failure);
  CHECK(found(cluster, 1, 50, "v") == 50);
}

TEST_CASE_FIXTURE(Wrong, "wrong parts: a storage that would lose data refuses the start, and nothing is dropped") {
  const std::vector<std::pair<Mistake, const char*>> refusals{
      {Mistake::no_state, "PartitionStorage::state"},
      {Mistake::partition_not_durable, "PartitionStorage::is_durable is false"},
      {Mistake::open_throws, "no such file"},
      {Mistake::open_gives_null, "Storage::open has returned null"}};
  Cluster cluster(wrapped(durable(1)));
  put_all(cluster, 0, 50, "v");
  cluster.stop(0);
  for (const auto& refusal : refusals) {
    mistake = refusal.first;
    CHECK_THROWS_WITH(Cluster(wrapped(durable(1))).size(), Contains(refusal.second));
    CHECK_THROWS_WITH(cluster.restart(0), Contains(refusal.second));
  }
  mistake = Mistake::none;
  cluster.restart(0);
  CHECK(found(cluster, 0, 50, "v") == 50);
  CHECK(errors.empty());
}

TEST_CASE_FIXTURE(Wrong, "wrong parts: partitions that `stored` does not list are found") {
  mistake = Mistake::no_stored;
  Cluster cluster(wrapped(durable(1)));
  put_all(cluster, 0, 50, "v");
  cluster.crash(0);
  cluster.restart(0);
  CHECK(found(cluster, 0, 50, "v") == 50);
  CHECK(has_logged_only("Storage::stored"));
}

TEST_CASE_FIXTURE(Wrong, "wrong parts: a mistake that the node survives is logged once") {
  Cluster cluster(wrapped({.nodes = 1, .node = {.partitions = 4, .max_memory_bytes = 64U << 20U}}));
  std::string expected;
  SUBCASE("memory_bytes") {
    mistake = Mistake::no_memory_bytes;
    expected = "memory_bytes returns 0";
  }
  SUBCASE("the positions of a scan") {
    mistake = Mistake::scan_without_at;
    expected = "ScannedEntry::at";
  }
  put_all(cluster, 0, 30, std::string(100'000, 'v'));
  scenario::listed_keys(cluster, 0);
  CHECK(has_logged_only(expected));
  CHECK(failure.empty());
}

TEST_CASE_FIXTURE(Wrong, "wrong parts: a damaged node keeps its copies even if its storage names no damage") {
  mistake = Mistake::no_damage;
  Cluster cluster(wrapped(durable(3)));
  put_all(cluster, 0, 100, "v");
  const std::string key = key_of_first_node(cluster);
  cluster.table(0).put(key, "right");
  cluster.disk(0).flip_bit({cluster.node(0).map()->table(), cluster.node(0).placement().partition_of(key)}, key);
  const auto stored = cluster.disk(0).entries();
  CHECK(scenario::read(cluster, 1, key) == "right");
  cluster.run_for(20s);
  CHECK(cluster.node(0).status().serving.empty());
  cluster.crash(0);
  auto kept = cluster.disk(0).entries();
  for (const auto& partition : stored)
    CHECK(kept[partition.first] == partition.second);
}

class OffByOne final : public Partitioner {
 public:
  std::string_view name() const noexcept override { return "off-by-one"; }
  PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return key == "bad" ? partitions : 0;
  }
};

TEST_CASE_FIXTURE(Wrong, "wrong parts: a key beyond the last partition is refused") {
  const OffByOne off_by_one;
  partitioner = &off_by_one;
  Cluster cluster(wrapped({.nodes = 1}));
  std::error_code error;
  cluster.table(0).put("bad", "v", error);
  CHECK(error == Errc::invalid_argument);
  cluster.table(0).get("bad", error);
  CHECK(error == Errc::invalid_argument);
  CHECK_THROWS_AS(cluster.table(0).increment("bad"), std::system_error);
  cluster.table(0).put("good", "v");
  CHECK(scenario::listed_keys(cluster, 0) == std::vector<std::string>{"good"});
  CHECK(has_logged_only("the partitioner \"off-by-one\" breaks its contract"));
}

/// Collects the log of all nodes.
struct Logged {
  ClusterOptions with(std::size_t nodes, ProcessHook hook) {
    return {.nodes = nodes,
            .node = {.partitions = 4, .log = [this](LogLevel, std::string_view line) { log += line; }},
            .on_new_process = std::move(hook)};
  }

  std::string log;
};

class ForgetsRest final : public TransportDecorator {
 public:
  using TransportDecorator::TransportDecorator;
  std::error_code reply(LinkId link, Frame frame) override { return inner().reply(link, {frame.type, frame.payload}); }
};

TEST_CASE_FIXTURE(Logged, "wrong parts: a transport that cuts frames gives no wrong value") {
  Cluster cluster(with(2, [](const NewProcess& process) {
    auto transport = std::make_shared<ForgetsRest>(process.parts.transport);
    process.parts.transport = transport.get();
    return transport;
  }));
  const std::string key = key_of_first_node(cluster);
  cluster.table(0).put(key, std::string(kLeastSharedBytes, 'v'));
  CHECK_THROWS_AS(cluster.table(1).get(key), std::system_error);
  CHECK(log.find("Frame::rest") != std::string::npos);
}

struct Constant final : Partitioner {
  std::string_view name() const noexcept override { return "constant"; }
  PartitionId partition_of(std::string_view /*key*/, std::uint32_t /*partitions*/) const noexcept override {
    return result;
  }

  PartitionId result = 0;
};

TEST_CASE_FIXTURE(Logged, "wrong parts: a partitioner that differs between nodes is named") {
  std::vector<Constant> rules(2);
  Cluster cluster(with(2, [&](const NewProcess& process) {
    process.parts.partitioner = &rules[process.node];
    return nullptr;
  }));
  cluster.run_for(1s);
  rules[0].result = cluster.node(1).status().serving.at(0);
  rules[1].result = cluster.node(1).status().serving.at(1);
  CHECK_THROWS_AS(cluster.table(0).put("key", "v"), std::system_error);
  CHECK(log.find("partitioner must give the same results") != std::string::npos);
  CHECK(cluster.node(1).status().statistics.entries == 0);
}

class NeverEnters final : public MembershipDecorator {
 public:
  NeverEnters() : MembershipDecorator(of_cluster(1)) {}
  MembershipOrigin origin() const override { return {.has_cluster = false}; }
  void start(MembershipCallbacks& /*client*/) override { map_ = of_cluster(2)->map(); }
  ClusterMapPtr map() const override { return map_; }

 private:
  static std::unique_ptr<Membership> of_cluster(std::uint64_t id) {
    return make_static_membership(ClusterId{id}, {.partitions = 4}, static_nodes(1));
  }

  ClusterMapPtr map_ = of_cluster(1)->map();
};

TEST_CASE_FIXTURE(Logged, "wrong parts: a membership that never calls enter is named") {
  Cluster cluster(with(0, [](const NewProcess& process) { return inject(process, std::make_shared<NeverEnters>()); }));
  cluster.add_node();
  cluster.run_for(2s);
  CHECK(log.find("MembershipCallbacks::enter") != std::string::npos);
}

}  // namespace
}  // namespace dht::testing::wrong_parts
