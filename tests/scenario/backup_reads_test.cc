// Backups answer reads, and cost nothing where they do not.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/storage_decorator.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "wire/message_type.h"

namespace dht::testing::backup_reads {
namespace {

using namespace std::chrono_literals;

constexpr int kKeys = 200;

std::string key_of(int i) { return "k" + std::to_string(i % kKeys); }

/// Three members, each with every key.
struct ReadingCluster {
  explicit ReadingCluster(ClusterOptions options = {}) : cluster(with_three_copies(std::move(options))) {
    scenario::fill(cluster, 0, "k", kKeys);
    cluster.network().set_filter([this](const Address&, const Address&, Lane lane, Frame frame) {
      const wire::MessageType type{frame.type};
      if (lane == Lane::replication && type >= wire::MessageType::read_grant_ask) ++grant_frames;
      return true;
    });
  }
  static ClusterOptions with_three_copies(ClusterOptions options) {
    options.node.replicas = 3;
    return options;
  }

  /// Returns how many of these reads were forwarded.
  std::uint64_t read_all(std::size_t node) {
    const std::uint64_t before = cluster.node(node).metrics().forwarded;
    for (int i = 0; i < kKeys; ++i)
      REQUIRE(cluster.table(node).get(key_of(i)));
    return cluster.node(node).metrics().forwarded - before;
  }
  void warm_up() {
    for (std::size_t node = 0; node < 3; ++node)
      read_all(node);
    cluster.run_for(200ms);
  }

  std::size_t grant_frames = 0;
  Cluster cluster;
};

TEST_CASE("with one write in twenty, a read takes one round trip") {
  for (const bool is_durable : {false, true}) {
    ReadingCluster reading({.durable = is_durable});
    Cluster& cluster = reading.cluster;
    reading.warm_up();
    std::uint64_t forwarded = 0;
    for (int i = 0; i < 6000; ++i) {
      const auto node = static_cast<std::size_t>(i % 3);
      if (i % 20 == 0) cluster.table(node).put(key_of(i / 20 * 7), "v");
      const std::uint64_t before = cluster.node(node).metrics().forwarded;
      cluster.table(node).get(key_of(i * 13));
      forwarded += cluster.node(node).metrics().forwarded - before;
      cluster.run_for(1ms);
    }
    CHECK(forwarded < 6000 / 20);
  }
}

TEST_CASE("without reads no frame about grants is sent") {
  ReadingCluster reading;
  scenario::fill(reading.cluster, 1, "k", kKeys);
  reading.cluster.run_for(2s);
  CHECK(reading.grant_frames == 0);
  reading.warm_up();
  reading.cluster.run_for(9s);
  const std::size_t frames = reading.grant_frames;
  reading.cluster.run_for(5s);
  CHECK(frames > 0);
  CHECK(reading.grant_frames == frames);
}

/// A decorator that knows nothing of reads at backups.
class OlderStorage final : public StorageDecorator {
 public:
  OlderStorage() : StorageDecorator(make_memory_storage()) {}
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& name, const PartitionOptions& options) override {
    return std::make_unique<PartitionStorageDecorator>(inner().open(name, options));
  }
};

TEST_CASE("all reads go to the primary") {
  ClusterOptions options;
  SUBCASE("if the reading node has the option off") {
    options.on_new_process = [](const NewProcess& process) {
      process.options.read_at_backups = process.node != 0;
      return nullptr;
    };
  }
  SUBCASE("if the primaries have the option off") {
    options.on_new_process = [](const NewProcess& process) {
      process.options.read_at_backups = process.node == 0;
      return nullptr;
    };
  }
  SUBCASE("in a cache") {
    options.node.when_full = WhenFull::evict;
    options.node.max_memory_bytes = 1U << 30U;
  }
  SUBCASE("behind a decorator, which may change the values") {
    options.on_new_process = [](const NewProcess& process) {
      process.parts.storage = std::make_unique<OlderStorage>();
      return nullptr;
    };
  }
  ReadingCluster reading(std::move(options));
  reading.warm_up();
  CHECK(reading.read_all(0) > kKeys / 2);
  CHECK(reading.cluster.node(0).metrics().backup_reads == 0);
}

TEST_CASE("a read does not overtake a write that its node has sent") {
  ReadingCluster reading;
  reading.warm_up();
  for (int i = 0; i < 20; ++i) {
    reading.cluster.table(0).put(key_of(i), "new", WriteOptions{}, [](std::error_code, const WriteResult&) {});
    CHECK(scenario::read(reading.cluster, 0, key_of(i)) == "new");
  }
}

TEST_CASE("a member lets its grants expire before it says goodbye") {
  ReadingCluster reading({.durable = true});
  Cluster& cluster = reading.cluster;
  reading.warm_up();
  const PendingStatus stop = cluster.step_aside(1);
  const Instant begin = cluster.timeline().now();
  REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, 0, 1) && stop.is_done(); }, 5s));
  CHECK(cluster.timeline().now() - begin >= 125ms);
  CHECK(cluster.timeline().now() - begin < 500ms);
}

/// The longest time for which a write through node 0 waits, while `fault` runs.
Duration longest_write(bool reads_at_backups, const std::function<void(Cluster&)>& fault) {
  ClusterOptions options{.durable = true};
  options.node.read_at_backups = reads_at_backups;
  ReadingCluster reading(std::move(options));
  Cluster& cluster = reading.cluster;
  reading.warm_up();
  Duration longest{0};
  int count = 0;
  std::unique_ptr<Scheduler::Timer> timer;
  std::function<void()> write = [&] {
    const auto note = [&, begin = cluster.timeline().now()](std::error_code, const WriteResult&) {
      longest = std::max(longest, cluster.timeline().now() - begin);
    };
    cluster.table(0).put(key_of(++count), "v", WriteOptions{}, note);
    timer = cluster.scheduler(0).call_later(10ms, write);
  };
  write();
  fault(cluster);
  cluster.run_for(5s);
  timer.reset();
  cluster.run_for(6s);
  return longest;
}

TEST_CASE("grants delay writes in a fault by less than a quarter of a lease") {
  std::function<void(Cluster&)> fault;
  Duration allowed = 250ms;
  SUBCASE("crash") {
    fault = [](Cluster& cluster) { cluster.crash(1, MemoryNetwork::Crash::machine); };
  }
  SUBCASE("broken link") {
    fault = [](Cluster& cluster) { cluster.network().cut(cluster.address(1), cluster.address(2)); };
  }
  SUBCASE("rolling restart") {
    allowed = 50ms;
    fault = [](Cluster& cluster) {
      for (const std::size_t node : {1U, 2U}) {
        const PendingStatus stop = cluster.step_aside(node);
        REQUIRE(cluster.run_until([&] { return stop.is_done(); }, 5s));
        cluster.stop(node);
        cluster.run_for(500ms);
        cluster.restart(node);
        cluster.run_for(2s);
      }
    };
  }
  SUBCASE("join and leave") {
    allowed = 50ms;
    fault = [](Cluster& cluster) {
      REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
      REQUIRE_FALSE(cluster.leave_and_wait(1));
    };
  }
  CHECK(longest_write(true, fault) <= longest_write(false, fault) + allowed);
}

}  // namespace
}  // namespace dht::testing::backup_reads
