#include "patch_run.h"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/collections.h>
#include <dht/storage_decorator.h>

#include "dice.h"
#include "findings.h"
#include "key_partitions.h"
#include "storage_watch.h"
#include "trace.h"

namespace dht::testing::simulation {
namespace {

constexpr std::string_view kPatchedKey = "patched";

/// What a storage does with the next put of kPatchedKey.
enum class BaseHarm : std::uint8_t { none, loses_put, flips_bit, erases };

class HarmedPartition final : public PartitionStorageDecorator {
 public:
  HarmedPartition(std::unique_ptr<PartitionStorage> below, BaseHarm& harm)
      : PartitionStorageDecorator(std::move(below)), harm_(harm) {}

  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    if (changes.size() != 1 || changes.front().key != kPatchedKey)
      return inner().apply(changes, state, std::move(later));
    const BaseHarm harm = std::exchange(harm_, BaseHarm::none);
    StorageChange change = changes.front();
    std::string value(change.value);
    if (harm == BaseHarm::flips_bit) value[value.size() / 2] ^= 1;
    change.value = value;
    if (harm == BaseHarm::erases) change = {.kind = StorageChange::Kind::erase, .key = kPatchedKey};
    return inner().apply({&change, harm == BaseHarm::loses_put ? 0U : 1U}, state, std::move(later));
  }

 private:
  BaseHarm& harm_;
};

class HarmedStorage final : public StorageDecorator {
 public:
  HarmedStorage(NodeStorage below, BaseHarm& harm)
      : StorageDecorator(below.get()), below_(std::move(below)), harm_(harm) {}

  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& name, const PartitionOptions& options) override {
    return std::make_unique<HarmedPartition>(inner().open(name, options), harm_);
  }

 private:
  const NodeStorage below_;
  BaseHarm& harm_;
};

class WrongBaseRun {
 public:
  explicit WrongBaseRun(const SimulationOptions& options)
      : dice_(options.seed * 7 + 5),
        partitions_(options.partitioner),
        cluster_(draw_cluster(options)),
        trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    await("all copies", [this] { return cluster_.node(0).status().healthy == kPartitions; });
    cluster_.run_for(kRest);
    for (std::size_t field = 0; field < kFields; ++field)
      fields_[std::to_string(field)] = std::string(kFieldBytes, 'v');
    std::vector<std::string_view> words;
    for (const auto& [name, value] : fields_)
      words.insert(words.end(), {name, value});
    send({Edit(Edit::Kind::put_fields, words).on(kPatchedKey)});
    await_answers();
    for (std::size_t rounds = dice_.between(3, 8); rounds > 0 && findings_.empty(); --rounds)
      run_round();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.operations = sent_;
    return report;
  }

 private:
  static constexpr std::size_t kNodes = 3;
  static constexpr std::uint32_t kPartitions = 8;
  static constexpr std::size_t kFields = 60;
  static constexpr std::size_t kFieldBytes = 100;
  static constexpr Duration kRest = std::chrono::seconds(3);

  ClusterOptions draw_cluster(const SimulationOptions& options) {
    ClusterOptions drawn{.nodes = kNodes, .seed = dice_.roll(), .durable = dice_.percent(50)};
    drawn.node = {.partitions = kPartitions, .replicas = kNodes};
    if (dice_.percent(50)) drawn.storage_delay = std::chrono::microseconds(dice_.between(10, 2000));
    drawn.partitioner = options.partitioner;
    drawn.on_new_process = [this, of_user = options.on_new_process](const NewProcess& process) {
      const auto kept = of_user ? of_user(process) : nullptr;
      process.parts.server.flat_collection_bytes = 0;  // only a flat hash travels as a patch
      storage_watch_.watch(process);
      process.parts.storage = std::make_unique<HarmedStorage>(std::move(process.parts.storage), harms_[process.node]);
      return std::make_shared<std::vector<std::shared_ptr<void>>>(std::vector{kept, partitions_.learn_from(process)});
    };
    return drawn;
  }

  void run_round() {
    const PartitionRecord before = record();
    for (std::size_t place = 0; place < kNodes; ++place) {
      if (before.has_backup(cluster_.node(place).id())) harms_[place] = static_cast<BaseHarm>(dice_.below(4));
    }
    put_field(dice_.below(kFields), false);
    await_answers();
    harms_ = {};
    // These are in flight together, so each has a field of its own.
    for (std::size_t field = dice_.between(1, 4); field > 0; --field) {
      if (dice_.percent(40)) {
        trace_.line("the hash gets a TTL");
        send({TransactionStep::expire(kPatchedKey, std::chrono::hours(1))});
      } else {
        put_field(field, dice_.percent(30));
      }
      cluster_.run_for(dice_.any_scale(std::chrono::microseconds(1), std::chrono::milliseconds(5)));
    }
    await_answers();
    cluster_.run_for(kRest);
    check_copies(before);
  }

  void put_field(std::size_t field, bool has_other_home) {
    const std::string name = std::to_string(field);
    std::string& value = fields_[name];
    value = fmt::format("{:{}}", sent_, kFieldBytes);
    trace_.line("field {} is changed{}", field, has_other_home ? " in a transaction" : "");
    const Edit edit(Edit::Kind::put_fields, {name, value});
    std::vector<TransactionStep> steps{edit.on(kPatchedKey)};
    if (has_other_home) steps.insert(steps.begin(), TransactionStep::put("home", name));
    send(steps);
  }

  void send(const std::vector<TransactionStep>& steps) {
    ++sent_;
    cluster_.table(dice_.below(kNodes)).transact(steps, {}, [this](std::error_code error, const TransactionResult&) {
      ++answered_;
      if (error) findings_.add("patches fail no write", error.message());
    });
  }

  void await_answers() {
    await("an answer", [this] { return answered_ == sent_; });
  }
  void await(std::string_view what, Function<bool()> holds) {
    if (!cluster_.run_until(std::move(holds), std::chrono::minutes(2)))
      findings_.add({Ending::stall, "progress", fmt::format("the wait for {} is in vain", what), {}});
  }
  PartitionRecord record() { return cluster_.node(0).map()->partitions[partitions_.of(kPatchedKey)]; }

  void check_copies(const PartitionRecord& before) {
    if (record() != before) findings_.add("a backup keeps its role", "the holders of the partition have changed");
    const std::optional<Entry> entry = cluster_.table(0).get(kPatchedKey);
    if (dht::Hash(cluster_.table(0), std::string(kPatchedKey)).fields() != fields_)
      findings_.add("no wrong value", "the hash has other fields than were put");
    for (std::size_t place = 0; place < kNodes; ++place) {
      const auto& entries = storage_watch_.of(place, cluster_.node(0).map()->table(), partitions_.of(kPatchedKey));
      const auto found = entries.find(std::string(kPatchedKey));
      if (!entry || found == entries.end() || found->second.value != entry->value)
        findings_.add("no wrong value", fmt::format("node{} has a wrong value after a patch", place));
    }
  }

  Dice dice_;
  // Handlers and storages in `cluster_` use the next five.
  Findings findings_;
  std::array<BaseHarm, kNodes> harms_{};
  std::size_t answered_ = 0;
  StorageWatch storage_watch_{findings_.trees()};
  KeyPartitions partitions_;
  std::size_t sent_ = 0;
  std::map<std::string, std::string> fields_;
  Cluster cluster_;
  const Trace trace_;
};

}  // namespace

SimulationReport simulate_wrong_bases(const SimulationOptions& options) { return WrongBaseRun(options).run(); }

}  // namespace dht::testing::simulation
