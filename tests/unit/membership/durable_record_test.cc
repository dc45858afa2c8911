// DurableRecord: when a change is written, and when `when_durable` runs its callbacks.
#include "membership/store/durable_record.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/faulty_storage.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/testing/simulated_disk.h>

namespace dht::testing {

namespace {

using namespace std::chrono_literals;
using cluster::DurableRecord;
using Call = FaultyStorage::Call;
using Told = std::vector<std::string>;

constexpr StoredPartitionId kPlace{.partition = 7};
const std::error_code kNoMemory = std::make_error_code(std::errc::not_enough_memory);

/// A record on a disk whose syncs take `sync_time`. With zero they complete inline.
struct RecordBench {
  explicit RecordBench(Duration sync_time = 0ms)
      : storage(scheduler, disk.open(scheduler, {.sync_min = sync_time, .sync_max = sync_time})) {
    record.emplace(&storage, kPlace, scheduler, [this] { return bytes; });
  }

  void change_to(std::string next) {
    bytes = std::move(next);
    record->note_change();
  }
  /// `told` gets `name` when all changes so far are on disk.
  void expect(std::string name) {
    record->when_durable([this, name = std::move(name)] { told.push_back(name); });
  }
  std::string on_disk() const { return disk.synced_state(kPlace); }

  ManualScheduler scheduler;
  SimulatedDisk disk{1};
  FaultyStorage storage;
  std::string bytes;
  Told told;
  std::optional<DurableRecord> record;  ///< last, so that it is destroyed before its storage
};

}  // namespace

TEST_CASE("a change is written at once, and the next process reads it") {
  RecordBench bench;
  CHECK(bench.record->is_durable());
  CHECK(bench.record->stored().empty());
  bench.change_to("one");
  CHECK(bench.on_disk() == "one");
  bench.expect("done");
  CHECK(bench.told == Told{"done"});
  bench.record.reset();
  const DurableRecord next(&bench.storage, kPlace, bench.scheduler, [] { return std::string(); });
  CHECK(next.stored() == "one");
}

TEST_CASE("changes that come during a write are collected into one further write") {
  RecordBench bench(10ms);
  bench.change_to("one");
  bench.expect("one");
  bench.change_to("two");
  bench.expect("two");
  bench.change_to("three");
  bench.expect("three");
  CHECK(bench.storage.calls(Call::apply) == 1);
  CHECK(bench.told.empty());
  bench.scheduler.run_for(10ms);
  CHECK(bench.on_disk() == "one");
  CHECK(bench.told == Told{"one"});
  bench.scheduler.run_for(10ms);
  CHECK(bench.on_disk() == "three");
  CHECK(bench.told == Told{"one", "two", "three"});
  CHECK(bench.storage.calls(Call::apply) == 2);
}

TEST_CASE("when_durable runs its callback at once if no write is under way") {
  RecordBench bench(10ms);
  bench.expect("before any change");
  CHECK(bench.told.size() == 1);
  bench.change_to("one");
  bench.expect("after the change");
  CHECK(bench.told.size() == 1);
  bench.scheduler.run_until_idle();
  CHECK(bench.told.size() == 2);
  bench.expect("when it is written");
  CHECK(bench.told.size() == 3);
}

TEST_CASE("a write that the storage refuses is repeated, with all changes up to then") {
  RecordBench bench;
  SUBCASE("apply fails") { bench.storage.fail_inline(Call::apply, kNoMemory); }
  SUBCASE("sync fails") { bench.storage.fail_inline(Call::sync, kNoMemory); }
  bench.change_to("one");
  bench.change_to("two");
  bench.expect("done");
  CHECK(bench.on_disk().empty());
  CHECK(bench.told.empty());
  CHECK(bench.storage.calls(Call::apply) == 1);
  REQUIRE(bench.scheduler.run_until_idle());
  CHECK(bench.on_disk() == "two");
  CHECK(bench.told == Told{"done"});
  CHECK(bench.storage.calls(Call::apply) == 2);
}

TEST_CASE("after a write has failed later, when_durable never runs its callbacks") {
  RecordBench bench;
  SUBCASE("apply fails") { bench.storage.fail_later(Call::apply, kNoMemory); }
  SUBCASE("sync fails") { bench.storage.fail_later(Call::sync, kNoMemory); }
  bench.change_to("one");
  bench.expect("done");
  bench.scheduler.run_for(1min);
  CHECK(bench.told.empty());
}

TEST_CASE("after stop() no callback runs, and no write is repeated") {
  RecordBench bench(10ms);
  SUBCASE("stopped during a write") {}
  SUBCASE("stopped before the write is repeated") { bench.storage.fail_inline(Call::apply, kNoMemory); }
  bench.change_to("one");
  bench.expect("done");
  bench.record->stop();
  REQUIRE(bench.scheduler.run_until_idle());
  CHECK(bench.told.empty());
  CHECK(bench.storage.calls(Call::apply) == 1);
}

TEST_CASE("without durable storage when_durable runs its callbacks at once") {
  ManualScheduler scheduler;
  const std::unique_ptr<Storage> in_memory = make_memory_storage();
  for (Storage* storage : {static_cast<Storage*>(nullptr), in_memory.get()}) {
    DurableRecord record(storage, kPlace, scheduler, []() -> std::string {
      FAIL("nothing is to be written");
      return {};
    });
    CHECK_FALSE(record.is_durable());
    CHECK(record.stored().empty());
    record.note_change();
    bool is_told = false;
    record.when_durable([&] { is_told = true; });
    CHECK(is_told);
  }
}

TEST_CASE("a wait with a limit ends with the write or at the limit, and at once if the write is late already") {
  RecordBench bench(100ms);
  const auto expect_within = [&bench](Duration patience, const std::string& name) {
    bench.record->when_durable_or_after(patience, [&bench, name] { bench.told.push_back(name); });
  };
  bench.change_to("one");
  expect_within(30ms, "impatient");
  expect_within(200ms, "patient");
  bench.scheduler.run_for(50ms);
  CHECK(bench.told == Told{"impatient"});
  CHECK(bench.record->writing_since() == bench.scheduler.now() - 50ms);
  expect_within(30ms, "late");
  CHECK(bench.told == Told{"impatient", "late"});
  bench.scheduler.run_for(1s);
  CHECK(bench.told == Told{"impatient", "late", "patient"});
  CHECK_FALSE(bench.record->writing_since());
}

}  // namespace dht::testing
