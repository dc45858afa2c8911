// simulate() with a program's partitioner.

#include <memory>
#include <string_view>

#include <doctest/doctest.h>

#include <dht/partitioner.h>
#include <dht/testing/simulation.h>

namespace {

/// The rule of the manual.
class ByTenant final : public dht::Partitioner {
 public:
  std::string_view name() const noexcept override { return "tenant"; }
  dht::PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return dht::hash_slot(key.substr(0, key.find('/'))) % partitions;
  }
};

/// Ignores hash tags.
class ByWholeKey final : public dht::Partitioner {
 public:
  std::string_view name() const noexcept override { return "whole-key"; }
  dht::PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return static_cast<dht::PartitionId>((dht::scan_position(1, key) >> 1U) % partitions);
  }
};

void check_every_kind_with(const dht::Partitioner& partitioner, std::uint64_t seed) {
  using enum dht::testing::RunKind;
  for (const auto kind : {chaos, liveness, room, damage, twins, leavers, requests, failovers}) {
    CAPTURE(kind);
    bool is_used = false;
    const auto look = [&](const dht::testing::NewProcess& process) {
      is_used = process.parts.partitioner == &partitioner;
      return nullptr;
    };
    const auto report =
        dht::testing::simulate({.seed = seed, .on_new_process = look, .kind = kind, .partitioner = &partitioner});
    CHECK_MESSAGE(report.ending == dht::testing::Ending::clean, report.reason);
    CHECK(is_used);
  }
}

TEST_CASE("every kind of run is clean with the manual's partitioner") { check_every_kind_with(ByTenant(), 5); }

TEST_CASE("every kind of run is clean with a partitioner that ignores tags") { check_every_kind_with(ByWholeKey(), 2); }

TEST_CASE("a hook may give each process a partitioner that ends with it") {
  const auto give = [](const dht::testing::NewProcess& process) {
    auto partitioner = std::make_shared<ByWholeKey>();
    process.parts.partitioner = partitioner.get();
    return partitioner;
  };
  const auto report = dht::testing::simulate({.seed = 1, .on_new_process = give, .kind = dht::testing::RunKind::chaos});
  CHECK_MESSAGE(report.ending == dht::testing::Ending::clean, report.reason);
}

}  // namespace
