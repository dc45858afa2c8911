// One scenario on every combination of two partitioners, both memberships and three storages.
#include <array>
#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/rocksdb.h>
#include <dht/watch.h>

#include "../../examples/parts/sqlite_storage.h"
#include "../temp_directory.h"
#include "support/blocking_storage.h"
#include "support/static_nodes.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;
using Contents = std::map<std::string, std::string>;
using StorageFactory = std::function<std::unique_ptr<Storage>(const std::filesystem::path&)>;

constexpr std::size_t kNodes = 3;
constexpr std::uint32_t kPartitions = 8;

/// The partitioner of the manual.
class TenantPartitioner final : public Partitioner {
 public:
  std::string_view name() const noexcept override { return "tenant-v1"; }
  PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return hash_slot(key.substr(0, key.find('/'))) % partitions;
  }
};

class Combination {
 public:
  Combination(const Partitioner& partitioner, bool is_static, StorageFactory make_storage)
      : partitioner_(partitioner), is_static_(is_static), make_storage_(std::move(make_storage)) {
    for (std::size_t i = 0; i < kNodes; ++i) {
      cluster_.add_node();
      if (i > 0 && !is_static_) REQUIRE(!cluster_.join_and_wait(i, 0));
    }
  }

  void run() {
    write("first");
    Watch watch{cluster_.table(0), {.prefix = "t"}};
    check(watch);
    write("second");
    check(watch);
    CHECK(resets_ == 0);
    restart_one();
    check(watch);
    write("third");
    check(watch);
    if (!is_durable_) return;
    restart_all();
    check(watch);
    write("fourth");
    check(watch);
  }

 private:
  std::shared_ptr<void> set_parts(const NewProcess& process) {
    process.parts.partitioner = &partitioner_;
    process.parts.storage = make_storage_(directory_.path() / std::to_string(process.node));
    is_durable_ = process.parts.storage->is_durable();
    if (!is_static_) return nullptr;
    const ClusterSettings settings{.partitions = kPartitions, .partitioner = std::string(partitioner_.name())};
    return inject(process, make_static_membership(ClusterId{7}, settings, static_nodes(kNodes)));
  }

  void write(const std::string& value) {
    for (std::size_t i = 0; i < 12; ++i) {
      Table& table = cluster_.table(i % kNodes);
      const std::string tenant = "t" + std::to_string(i);
      const std::string cart = tenant + "/{" + std::to_string(i) + "}cart";
      const std::string order = cart + value;
      const Version version = table.put(cart, "open").version;
      CHECK(version > std::exchange(versions_[cart], version));
      const std::array steps{TransactionStep::put(order, value),
                             TransactionStep::put(cart, value, Precondition::matches(version))};
      table.transact(steps);
      CHECK(!table.try_transact({TransactionStep::erase(order), steps[1]}));
      expected_[cart] = expected_[order] = value;
    }
  }

  void restart_one() {
    const NodeId id = cluster_.node(1).id();
    cluster_.stop(1);
    cluster_.run_for(5s);
    cluster_.restart(1);
    if (is_durable_) return;
    if (!is_static_) {
      REQUIRE(!cluster_.join_and_wait(1, 0));
      return;
    }
    // A static membership has no backups.
    const auto is_lost = [&, map = cluster_.node(0).map()](const auto& entry) {
      return map->partitions[partitioner_.partition_of(entry.first, kPartitions)].primary == id;
    };
    CHECK(std::erase_if(expected_, is_lost) > 0);
  }

  void restart_all() {
    for (std::size_t i = 0; i < kNodes; ++i)
      cluster_.stop(i);
    for (std::size_t i = 0; i < kNodes; ++i)
      cluster_.restart(i);
  }

  void check(Watch& watch) {
    for (const auto& [key, value] : expected_)
      CHECK(cluster_.table(1).get(key).value_or(Entry{}).value == value);
    CHECK(listed() == expected_);
    follow(watch);
    CHECK(watched_ == expected_);
  }

  Contents listed() {
    Contents contents;
    TableCursor cursor = 0;
    do {
      const TablePage page = cluster_.table(2).list(cursor, {.prefix = "t"});
      for (const ListedEntry& found : page.entries)
        contents[found.key] = found.entry.value.view();
      cursor = page.next;
    } while (cursor != 0);
    return contents;
  }

  void follow(Watch& watch) {
    using enum WatchEvent::Kind;
    for (const Instant end = cluster_.timeline().now() + 6s; cluster_.timeline().now() < end;) {
      const WatchEvent event = watch.next();
      if (event.kind == put) watched_[event.key] = event.entry.value.view();
      if (event.kind == erase) watched_.erase(event.key);
      if (event.kind != reset) continue;
      watched_.clear();
      ++resets_;
    }
  }

  const Partitioner& partitioner_;
  const bool is_static_;
  const StorageFactory make_storage_;
  const TempDirectory directory_;
  bool is_durable_ = false;
  Contents expected_;
  Contents watched_;
  int resets_ = 0;
  std::map<std::string, Version> versions_;
  Cluster cluster_{{.nodes = 0,
                    .node = {.partitions = kPartitions},
                    .clock_offset_max = 100h,
                    .on_new_process = [this](const NewProcess& process) { return set_parts(process); }}};
};

void run_combinations(const StorageFactory& make_storage) {
  const HashSlotPartitioner slots;
  const TenantPartitioner tenants;
  SUBCASE("hash slots, default membership") { Combination(slots, false, make_storage).run(); }
  SUBCASE("hash slots, static membership") { Combination(slots, true, make_storage).run(); }
  SUBCASE("tenants, default membership") { Combination(tenants, false, make_storage).run(); }
  SUBCASE("tenants, static membership") { Combination(tenants, true, make_storage).run(); }
}

TEST_CASE("each partitioner and membership works with the memory storage") {
  run_combinations([](const std::filesystem::path&) { return make_memory_storage(); });
}

TEST_CASE("each partitioner and membership works with RocksDB") {
  run_combinations([](const std::filesystem::path& path) {
    return std::make_unique<BlockingStorage>(make_rocksdb_storage({.directory = path}));
  });
}

TEST_CASE("each partitioner and membership works with SQLite") {
  run_combinations([](const std::filesystem::path& path) { return std::make_unique<SqliteStorage>(path); });
}

}  // namespace
}  // namespace dht::testing
