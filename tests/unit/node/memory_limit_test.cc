#include "node/runtime/memory_limit.h"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

namespace dht::node {
namespace {

class StorageDouble final : public Storage {
 public:
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId&, const PartitionOptions&) override { return nullptr; }
  std::uint64_t memory_bytes() const noexcept override { return bytes; }
  bool is_durable() const noexcept override { return durable; }
  bool is_full() const noexcept override { return full; }

  std::uint64_t bytes = 0;
  bool durable = false;
  bool full = false;
};

constexpr std::uint64_t kLargestValue = 100;
/// So large that the reserve is a tenth of the limit and not one largest value.
constexpr std::uint64_t kLimit = 10'000;
constexpr std::uint64_t kForClients = 9'000;

constexpr auto put = &MemoryLimit::bytes_of_entry;

MembershipView view_with_full(const std::vector<NodeId>& full) {
  MembershipView view;
  view.members.push_back({.node = NodeId{77}, .alive = true});
  for (const NodeId node : full)
    view.members.push_back({.node = node, .alive = true, .is_full = true});
  return view;
}

}  // namespace

TEST_CASE("the reserve is a tenth, at least a largest value, and at most half of the limit") {
  CHECK(MemoryLimit::for_clients(10'000, 100) == 9'000);
  CHECK(MemoryLimit::for_clients(10'000, 3'000) == 7'000);
  CHECK(MemoryLimit::for_clients(10'000, 1'000'000) == 5'000);
}

TEST_CASE("without a limit, and with nobody full, nothing can be refused") {
  StorageDouble storage;
  storage.bytes = 1'000'000'000'000;
  MemoryLimit memory(0, kLargestValue, storage);
  CHECK_FALSE(memory.may_refuse());
  CHECK(memory.fits_here(put("key", "value")));
  CHECK_FALSE(memory.report().is_full);
  CHECK_FALSE(memory.must_report());
  CHECK_FALSE(memory.news());
}

TEST_CASE("a put fits if the new entry with its overhead stays below the limit for clients") {
  StorageDouble storage;
  MemoryLimit memory(kLimit, kLargestValue, storage);
  CHECK(memory.may_refuse());
  const std::string value(52, 'v');  // 100 bytes with the overhead of an entry
  storage.bytes = kForClients - 100;
  CHECK(memory.fits_here(put("", value)));
  CHECK_FALSE(memory.fits_here(put("k", value)));
  storage.bytes = kLimit * 2;  // moves may exceed the limit
  CHECK_FALSE(memory.fits_here(put("", "")));
  storage.bytes = 0;
  CHECK(memory.fits_here(put("k", value)));
}

TEST_CASE("the newest view tells which members are full, whether or not this node has a limit") {
  const StorageDouble storage;
  for (const std::uint64_t limit : {std::uint64_t{0}, kLimit}) {
    MemoryLimit memory(limit, kLargestValue, storage);
    memory.set_view(view_with_full({}));
    CHECK_FALSE(memory.has_full_members());
    memory.set_view(view_with_full({NodeId{2}, NodeId{3}}));
    CHECK(memory.may_refuse());
    CHECK(memory.has_full_members());
    CHECK(memory.is_one_full(std::vector{NodeId{5}, NodeId{3}}));
    CHECK_FALSE(memory.is_one_full(std::vector{NodeId{5}, NodeId{77}}));
    CHECK_FALSE(memory.is_one_full({}));
    memory.set_view(view_with_full({NodeId{2}}));
    CHECK_FALSE(memory.is_one_full(std::vector{NodeId{5}, NodeId{3}}));
    memory.set_view(view_with_full({}));
    CHECK_FALSE(memory.has_full_members());
    CHECK(memory.may_refuse() == (limit != 0));
  }
}

TEST_CASE("a node that becomes full must report that early, once each time") {
  StorageDouble storage;
  MemoryLimit memory(kLimit, kLargestValue, storage);
  storage.bytes = kForClients;
  CHECK_FALSE(memory.must_report());
  CHECK_FALSE(memory.report().is_full);
  ++storage.bytes;
  CHECK(memory.must_report());
  CHECK_FALSE(memory.must_report());
  CHECK(memory.report().is_full);
  CHECK_FALSE(memory.must_report());
  --storage.bytes;
  CHECK_FALSE(memory.report().is_full);
  ++storage.bytes;
  CHECK(memory.must_report());
}

TEST_CASE("a durable storage whose disk is full refuses puts without any limit of memory, and tells it once") {
  StorageDouble storage;
  storage.durable = true;
  MemoryLimit memory(0, kLargestValue, storage);
  CHECK(memory.may_refuse());
  CHECK(memory.fits_here(put("key", "value")));
  CHECK_FALSE(memory.must_report());
  CHECK_FALSE(memory.news());
  storage.full = true;
  CHECK_FALSE(memory.fits_here(put("key", "value")));
  CHECK(memory.must_report());
  CHECK_FALSE(memory.must_report());
  CHECK(memory.report().is_full);
  const auto full = memory.news();
  REQUIRE(full);
  CHECK(full->level == LogLevel::warning);
  CHECK_FALSE(memory.news());
  storage.full = false;
  CHECK(memory.fits_here(put("key", "value")));
  CHECK_FALSE(memory.report().is_full);
  const auto room = memory.news();
  REQUIRE(room);
  CHECK(room->level == LogLevel::info);
  CHECK_FALSE(memory.news());
}

TEST_CASE("an operator is told once that puts are refused, and once that there is room again") {
  StorageDouble storage;
  MemoryLimit memory(kLimit, kLargestValue, storage);
  CHECK_FALSE(memory.news());
  storage.bytes = kForClients - 10;
  CHECK_FALSE(memory.news());
  CHECK_FALSE(memory.fits_here(put("key", "a value")));
  const auto full = memory.news();
  REQUIRE(full);
  CHECK(full->level == LogLevel::warning);
  CHECK(full->line.find("8990 of 10000 bytes") != std::string::npos);
  CHECK_FALSE(memory.fits_here(put("key", "a value")));
  CHECK_FALSE(memory.news());
  storage.bytes = kForClients - 200;
  CHECK_FALSE(memory.news());
  storage.bytes = kForClients / 2;
  const auto room = memory.news();
  REQUIRE(room);
  CHECK(room->level == LogLevel::info);
  CHECK_FALSE(memory.news());
}

TEST_CASE("a node that evicts refuses puts only over its limit, while eviction is behind") {
  StorageDouble storage;
  MemoryLimit memory(kLimit, kLargestValue, storage);
  memory.set_when_full(WhenFull::evict);
  storage.bytes = kForClients;
  CHECK_FALSE(memory.must_evict());
  CHECK(memory.part_to_free() == 0);
  ++storage.bytes;
  CHECK(memory.must_evict());
  CHECK(memory.fits_here(kForClients));
  CHECK_FALSE(memory.fits_here(kForClients + 1));
  memory.add_backlog(kLimit);
  CHECK(memory.fits_here(kLimit - storage.bytes));
  CHECK_FALSE(memory.fits_here(kLimit - storage.bytes + 1));
  CHECK_FALSE(memory.report().is_full);
  storage.bytes = kLimit + 1;
  CHECK(memory.report().is_full);
  memory.set_when_full(WhenFull::refuse);
  CHECK_FALSE(memory.must_evict());
  CHECK(memory.part_to_free() == 0);
}

TEST_CASE("a node reports its excess, and that it evicts until a twentieth of its limit is free") {
  StorageDouble storage;
  MemoryLimit memory(kLimit, kLargestValue, storage);
  memory.set_when_full(WhenFull::evict);
  storage.bytes = kForClients + 10;
  CHECK(memory.part_to_free() == doctest::Approx(10.0 / 9010).epsilon(0.05));
  storage.bytes = kForClients - kLimit / 20 + 1;
  CHECK(memory.report().eviction_ppm == 1);
  --storage.bytes;
  CHECK(memory.report().eviction_ppm == 0);
  storage.bytes = kForClients;
  CHECK(memory.report().eviction_ppm == 0);
}

TEST_CASE("a node that begins to evict reports that early, and the newest view tells which members evict") {
  StorageDouble storage;
  MemoryLimit memory(kLimit, kLargestValue, storage);
  memory.set_when_full(WhenFull::evict);
  storage.bytes = kForClients + 1;
  CHECK(memory.must_report());
  CHECK_FALSE(memory.must_report());
  CHECK(memory.report().eviction_ppm > 0);
  CHECK_FALSE(memory.must_report());
  MembershipView view;
  view.members = {{.node = NodeId{1}, .alive = true},
                  {.node = NodeId{2}, .alive = true, .eviction_ppm = 500'000},
                  {.node = NodeId{3}, .alive = false, .eviction_ppm = 500'000}};
  memory.set_view(view);
  REQUIRE(memory.parts_of_members().size() == 1);
  CHECK(memory.parts_of_members().front().node == NodeId{2});
  CHECK(memory.parts_of_members().front().part == 0.5);
  memory.set_view({});
  CHECK(memory.parts_of_members().empty());
}

TEST_CASE("a full backup that evicts gets puts only while its primary keeps up") {
  StorageDouble storage;
  MemoryLimit memory(0, kLargestValue, storage);
  memory.set_when_full(WhenFull::evict);
  MembershipView view;
  view.members = {{.node = NodeId{2}, .alive = true, .is_full = true, .eviction_ppm = 100'000}};
  memory.set_view(view);
  const NodeId backups[] = {NodeId{2}};
  CHECK_FALSE(memory.is_one_full(backups));
  memory.add_backlog(1 << 30);
  CHECK(memory.is_one_full(backups));
  memory.set_view({});
  CHECK(memory.backlog_bytes() == 0);
}

TEST_CASE("an operator is told once that a node evicts, and once that it has refused puts nevertheless") {
  StorageDouble storage;
  MemoryLimit memory(kLimit, kLargestValue, storage);
  memory.set_when_full(WhenFull::evict);
  CHECK_FALSE(memory.news());
  storage.bytes = kForClients + 1;
  const auto evicting = memory.news();
  REQUIRE(evicting);
  CHECK(evicting->level == LogLevel::info);
  CHECK_FALSE(memory.news());
  storage.bytes = kLimit;
  memory.add_backlog(kLimit);
  CHECK_FALSE(memory.fits_here(1));
  const auto refusing = memory.news();
  REQUIRE(refusing);
  CHECK(refusing->level == LogLevel::warning);
  CHECK_FALSE(memory.news());
}

}  // namespace dht::node
