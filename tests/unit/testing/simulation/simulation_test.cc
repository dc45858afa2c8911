// simulate(): a run can be repeated exactly, every kind of fault occurs, and wrong answers are found.

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/simulation.h>

#include "../../../seeds.h"

namespace {

using namespace dht;
using testing::Ending;
using testing::Fault;
using testing::FaultSet;
using testing::simulate;
using testing::SimulationReport;

std::string trace_of(std::uint64_t seed) {
  std::string trace;
  const SimulationReport report = simulate({.seed = seed, .trace = [&](std::string_view line) {
                                              trace += line;
                                              trace += '\n';
                                            }});
  return trace + report.reason + std::to_string(report.fingerprint);
}

TEST_CASE("one seed always gives the same run, and another seed a different one") {
  std::string before;
  for (std::uint64_t seed = 1; seed <= 1 + testing::seeds(5); ++seed) {
    CAPTURE(seed);
    const std::string trace = trace_of(seed);
    CHECK(trace == trace_of(seed));
    CHECK(trace != std::exchange(before, trace));
  }
}

TEST_CASE("a trace does not change the run") {
  const SimulationReport silent = simulate({.seed = 3});
  const SimulationReport told = simulate({.seed = 3, .trace = [](std::string_view) {}});
  CHECK(silent.fingerprint == told.fingerprint);
  CHECK(silent.operations == told.operations);
}

/// Uses no member in a call, so a call after its destruction reads no freed memory.
struct WatchedSink {
  static inline std::set<const WatchedSink*> living;
  static inline int late_calls = 0;

  WatchedSink() { living.insert(this); }
  WatchedSink(const WatchedSink&) { living.insert(this); }
  ~WatchedSink() { living.erase(this); }
  void operator()(std::string_view /*line*/) const { late_calls += living.contains(this) ? 0 : 1; }
};

TEST_CASE("no copy of the trace function is called after its destruction") {
  using enum testing::RunKind;
  // Each chaos run begins with a bootstrap. The seed 5 adds a lost majority, and the seed 8 a busy key.
  simulate({.seed = 5, .faults = FaultSet{}, .trace = WatchedSink(), .kind = chaos});
  CHECK(simulate({.seed = 8, .trace = WatchedSink(), .kind = failovers}).ending == Ending::clean);
  CHECK(WatchedSink::late_calls == 0);
}

TEST_CASE("an exception at the restart of a node ends the run with a report") {
  std::set<std::size_t> started;
  const auto fail_at_restart = [&](const testing::NewProcess& process) -> std::shared_ptr<void> {
    if (!started.insert(process.node).second) throw std::system_error(Errc::corrupt, "no restart");
    return nullptr;
  };
  SimulationReport report;
  for (std::uint64_t seed = 2; seed < 20 && report.ending == Ending::clean; ++seed, started.clear())
    report = simulate({.seed = seed, .on_new_process = fail_at_restart, .kind = testing::RunKind::chaos});
  CHECK(report.reason.starts_with("no restart"));
}

TEST_CASE("without faults every run is clean, and its clients do work") {
  for (std::uint64_t seed = 1; seed <= testing::seeds(20); ++seed) {
    CAPTURE(seed);
    const SimulationReport report = simulate({.seed = seed, .faults = FaultSet{}});
    CHECK_MESSAGE(report.ending == Ending::clean, report.reason);
    CHECK(report.operations > 100);
    CHECK(report.undecided == 0);
  }
}

TEST_CASE("a storage that the hook gives away lives as long as its node") {
  for (const std::optional<testing::FrozenFault> frozen :
       {std::optional<testing::FrozenFault>(), std::optional(testing::FrozenFault::none)}) {
    int given = 0;
    const auto give_storage = [&given](const testing::NewProcess& process) {
      if (process.disk != nullptr) return std::shared_ptr<void>();
      const std::shared_ptr<Storage> storage = make_memory_storage();
      // Without a storage a node makes its own.
      process.parts.storage = ++given % 2 == 1 ? NodeStorage(storage) : NodeStorage();
      return std::shared_ptr<void>(nullptr, [left = std::weak_ptr(storage)](void*) { CHECK(left.expired()); });
    };
    std::uint64_t seed = 0;
    while (given == 0) {
      ++seed;
      REQUIRE(seed < 20);
      testing::SimulationOptions options{.seed = seed, .faults = FaultSet{}, .sizes = testing::RunSizes::small};
      options.frozen_fault = frozen;
      options.on_new_process = give_storage;
      const SimulationReport report = simulate(options);
      CHECK_MESSAGE(report.ending == Ending::clean, report.reason);
    }
  }
}

TEST_CASE("a liveness run without a fault is clean, and its probes do work") {
  for (std::uint64_t seed = 1; seed <= testing::seeds(5); ++seed) {
    CAPTURE(seed);
    const SimulationReport report =
        simulate({.seed = seed, .sizes = testing::RunSizes::small, .frozen_fault = testing::FrozenFault::none});
    CHECK_MESSAGE(report.ending == Ending::clean, report.reason);
    CHECK(report.operations > 100);
  }
}

TEST_CASE("a room run is clean, and its seed repeats it") {
  const testing::SimulationOptions options{.seed = 2, .kind = testing::RunKind::room};
  const SimulationReport report = simulate(options);
  CHECK_MESSAGE(report.ending == Ending::clean, report.reason);
  CHECK(report.operations > 100);
  CHECK(report.fingerprint == simulate(options).fingerprint);
}

TEST_CASE("every kind of run commits transactions over several partitions") {
  using enum testing::RunKind;
  for (const auto kind : {chaos, liveness, room, damage, twins, leavers, requests, disks, failovers, rollouts, reads}) {
    CAPTURE(kind);
    std::uint64_t commits = 0;
    for (std::uint64_t seed = 1; seed <= 20 && commits == 0; ++seed)
      commits = simulate({.seed = seed, .kind = kind}).transactions.commits;
    CHECK(commits > 0);
  }
}

TEST_CASE("the log line of the watchdog of copies fails a run without a fault") {
  const auto raise_alarm = [](const testing::NewProcess& process) {
    process.options.log(LogLevel::warning, describe(Symptom{.kind = Symptom::Kind::stalled_copies}, ClusterMap{}));
    return std::shared_ptr<void>();
  };
  const SimulationReport report = simulate({.on_new_process = raise_alarm, .frozen_fault = testing::FrozenFault::none});
  CHECK(report.property == "no false alarm");
}

TEST_CASE("a zone may be lost while a connection to a rebooted machine is still half open") {
  for (const std::uint64_t seed : {7539U, 38794U}) {
    const SimulationReport report = simulate({.seed = seed, .kind = testing::RunKind::chaos});
    CHECK_MESSAGE(report.ending == Ending::clean, report.reason);
  }
}

TEST_CASE("every fault is injected in some run, and none that was not asked for") {
  for (const auto& description : testing::fault_descriptions()) {
    CAPTURE(description.name);
    FaultSet faults;
    faults.insert(description.fault);
    // Only a node that has crashed can be restarted or forgotten.
    if (description.fault == Fault::restart || description.fault == Fault::forget) faults.insert(Fault::process_crash);
    // The description says whether the fault needs disks.
    if (description.what.find("(needs disk") != std::string_view::npos) faults.insert(Fault::disk);
    if (description.fault == Fault::unsynced) faults.insert(Fault::power_cut);
    testing::FaultCounts counts;
    for (std::uint64_t seed = 1; seed <= 40 && counts[description.fault] == 0; ++seed)
      counts += simulate({.seed = seed, .faults = faults}).faults;
    for (const auto& other : testing::fault_descriptions()) {
      CAPTURE(other.name);
      if (other.fault == description.fault) CHECK(counts[other.fault] > 0);
      if (!faults.contains(other.fault)) CHECK(counts[other.fault] == 0);
    }
  }
}

/// A storage that ignores some changes. `keeps` decides about each change.
class SpoiltStorage final : public Storage {
 public:
  using Keeps = bool (*)(const StorageChange& change, std::uint64_t number);

  explicit SpoiltStorage(Keeps keeps) : memory_(make_memory_storage()), keeps_(keeps) {}

  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition, const PartitionOptions& options) override {
    return std::make_unique<Partition>(*this, memory_->open(partition, options));
  }

 private:
  class Partition final : public PartitionStorage {
   public:
    Partition(SpoiltStorage& owner, std::unique_ptr<PartitionStorage> entries)
        : owner_(owner), entries_(std::move(entries)) {}

    std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
      return entries_->get(key, std::move(later));
    }
    std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                            StorageWriteHandler later) override {
      if (!owner_.keeps_(changes.front(), ++owner_.changes_)) return StorageWriteResult{};
      return entries_->apply(changes, state, std::move(later));
    }
    std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
      return entries_->scan(from, max_bytes, std::move(later));
    }
    std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                  StorageScanHandler later) override {
      return entries_->scan_expired(up_to_ms, most, std::move(later));
    }
    std::uint64_t next_expiry_ms() const noexcept override { return entries_->next_expiry_ms(); }
    std::optional<StorageWriteResult> drop(StorageWriteHandler later) override {
      return entries_->drop(std::move(later));
    }
    StorageStatistics statistics() const override { return entries_->statistics(); }

   private:
    SpoiltStorage& owner_;
    std::unique_ptr<PartitionStorage> entries_;
  };

  std::unique_ptr<Storage> memory_;
  Keeps keeps_;
  std::uint64_t changes_ = 0;
};

SimulationReport simulate_with(std::uint64_t seed, SpoiltStorage::Keeps keeps) {
  return simulate({.seed = seed, .faults = FaultSet{}, .on_new_process = [keeps](const testing::NewProcess& process) {
                     auto storage = std::make_shared<SpoiltStorage>(keeps);
                     process.parts.storage = storage.get();
                     return storage;
                   }});
}

TEST_CASE("a storage that keeps all changes causes no error") {
  const auto keeps_all = [](const StorageChange&, std::uint64_t) { return true; };
  CHECK(simulate_with(1, keeps_all).ending == Ending::clean);
}

TEST_CASE("an acknowledged write that is lost at times is found, and the history of its key is reported") {
  const auto loses_some = [](const StorageChange&, std::uint64_t number) { return number % 50 != 0; };
  SimulationReport report;
  // A client may overwrite the lost value before it reads the key, or a watch or a tree may show the loss first.
  for (std::uint64_t seed = 1; seed <= 20 && report.property != "linearizable"; ++seed)
    report = simulate_with(seed, loses_some);
  CHECK(report.ending == Ending::wrong_answer);
  CHECK(report.property == "linearizable");
  CHECK(report.detail.find(">>>") != std::string::npos);
}

TEST_CASE("an erasure that does nothing is found") {
  const auto never_erases = [](const StorageChange& change, std::uint64_t) {
    return change.kind != StorageChange::Kind::erase;
  };
  CHECK(simulate_with(1, never_erases).ending == Ending::wrong_answer);
}

}  // namespace
