// Checks of what a restarted process finds.
#include <algorithm>

#include "storage_tester.h"

namespace dht::testing::checks {
namespace {

void reopening_finds_all(StorageTester& tester) {
  std::map<PartitionId, Model> models;
  std::mt19937_64 random(8);
  for (Version round = 1; round < 300; ++round) {
    const auto id = static_cast<PartitionId>(random() % 5);
    const std::string key = numbered_key(random() % 60);
    const std::string value(random() % 300, 'v');
    const StorageChange change = random() % 4 == 0 ? erase_change(key) : put_change(key, value, round, ClusterId{3});
    tester.apply(tester.partition(id), {&change, 1}, "state " + std::to_string(id));
    apply_to_model(models[id], {&change, 1});
  }
  for (int times = 0; times < 2; ++times) {
    for (const auto& [id, model] : models)
      tester.sync(tester.partition(id));
    tester.reopen();
    for (const auto& [id, model] : models) {
      tester.require_shows(tester.partition(id), model);
      require(tester.partition(id).state() == "state " + std::to_string(id), "another state is found than was left");
    }
  }
}

void state_goes_with_the_entries(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  require(partition.state().empty(), "a partition that was never written has a state");
  const std::string binary("\0\xff state", 8);
  tester.apply(partition, {}, binary);
  require(partition.state() == binary, "the state is not that of the last apply");
  const StorageChange change = put_change("k", "v", 1);
  tester.apply(partition, {&change, 1}, "second");
  require(partition.state() == "second", "the state is not that of the last apply");
  tester.apply(partition, {&change, 1}, {});
  require(partition.state().empty(), "an empty state does not take the place of the former one");
  tester.apply(partition, {&change, 1}, "third");
  tester.sync(partition);
  tester.reopen();
  require(tester.partition().state() == "third", "another state is found than was left");
  tester.drop(tester.partition());
  tester.sync(tester.partition());
  tester.reopen();
  require(tester.partition().state().empty(), "the state of a dropped partition is found");
}

void stored_names_partitions(StorageTester& tester) {
  require(tester.storage().stored().empty(), "a new storage says that it holds partitions");
  tester.put(tester.partition(1), "k", "v");
  tester.apply(tester.partition(2), {}, "only a state");
  tester.put(tester.partition(3), "k", "v");
  tester.drop(tester.partition(3));
  tester.put(tester.partition(4), "k", "v");
  tester.erase(tester.partition(4), "k");
  tester.put(tester.partition(1, ClusterId{1}), "k", "v");
  static_cast<void>(tester.partition(5));
  require(tester.storage().stored().empty(), "stored() tells of what was written since the storage was opened");
  for (const PartitionId id : {1U, 2U, 3U, 4U, 5U})
    tester.sync(tester.partition(id));
  tester.sync(tester.partition(1, ClusterId{1}));
  tester.reopen();
  std::vector<StoredPartitionId> stored = tester.storage().stored();
  std::ranges::sort(stored);
  const std::vector<StoredPartitionId> expected{{ClusterId{1}, 1}, {kCluster, 1}, {kCluster, 2}};
  require(stored == expected, "stored() does not name the partitions of which there is something");
}

void records_are_kept(StorageTester& tester) {
  const std::array records{kNodeRecord, kClaimsRecord, kScrubRecord};
  for (const auto& [cluster, id] : records) {
    tester.apply(tester.partition(id, cluster), {}, std::to_string(id));
    tester.sync(tester.partition(id, cluster));
  }
  tester.reopen();
  require(std::ranges::is_permutation(tester.storage().stored(), records),
          "`stored` does not list the partitions whose cluster id is zero");
  for (const auto& [cluster, id] : records)
    require(tester.partition(id, cluster).state() == std::to_string(id), "a record of the node is lost in a restart");
}

/// Without `is_durable`, no other check of durability applies, and a node loses all data at a restart.
void durability_is_declared(StorageTester& tester) {
  if (tester.storage().is_durable()) return;
  tester.put(tester.partition(), "k", "v");
  tester.sync(tester.partition());
  const bool has_crashed = tester.subject().crash();
  tester.reopen();
  // Without a crash an entry proves nothing, because `reopen` may keep a storage in memory as it is.
  require(tester.storage().stored().empty() && !(has_crashed && tester.get(tester.partition(), "k")),
          "data survives a restart, but `is_durable` is false, so a node would not use the data. Override `is_durable` "
          "in both Storage and PartitionStorage");
}

void reopening_in_one_process(StorageTester& tester) {
  tester.put(tester.partition(), "k", "v", 4);
  const StorageChange change = put_change("l", "w", 5);
  tester.apply(tester.partition(), {&change, 1}, "state");
  tester.close();
  tester.require_shows(tester.partition(), {{"k", entry_of("v", 4)}, {"l", entry_of("w", 5)}});
  require(tester.partition().state() == "state", "a partition opened again has another state");
  tester.close();
  tester.erase(tester.partition(), "k");
  tester.drop(tester.partition());
  tester.close();
  tester.require_shows(tester.partition(), {});
  require(tester.partition().state().empty(), "a partition opened again has the state that was dropped");
  tester.put(tester.partition(), "m", "x");
  tester.close();
  tester.sync(tester.partition());
  tester.reopen();
  tester.require_shows(tester.partition(), {{"m", entry_of("x", 1)}});
}

void dropped_stays_dropped(StorageTester& tester) {
  for (std::uint64_t i = 0; i < 300; ++i)
    tester.put(tester.partition(), numbered_key(i), "value");
  tester.sync(tester.partition());
  tester.reopen();
  tester.drop(tester.partition());
  tester.put(tester.partition(), numbered_key(7), "new", 2);
  tester.sync(tester.partition());
  tester.reopen();
  tester.require_shows(tester.partition(), {{numbered_key(7), entry_of("new", 2)}});
}

void working_storage_has_not_failed(StorageTester& tester) {
  const auto told = std::make_shared<bool>(false);
  tester.storage().on_failure([told](std::string) { *told = true; });
  tester.put(tester.partition(), "k", "v");
  tester.sync(tester.partition());
  tester.storage().on_failure(nullptr);
  require(!*told, "a storage that works says that it has failed");
}

}  // namespace

std::span<const StorageCheck> durable_checks() {
  using enum StorageCheck::Needs;
  static constexpr StorageCheck kChecks[] = {
      {"a storage opened again finds entries, statistics and states", durable, run_body<reopening_finds_all>},
      {"the state is that of the last apply, and goes with a drop", durable, run_body<state_goes_with_the_entries>},
      {"stored names the partitions of which there was anything", durable, run_body<stored_names_partitions>},
      {"a partition opened again in one process is as it was left", durable, run_body<reopening_in_one_process>},
      {"what was dropped stays dropped", durable, run_body<dropped_stays_dropped>},
      {"a storage that works does not say that it has failed", durable, run_body<working_storage_has_not_failed>},
      {"the records of the node survive a restart", durable, run_body<records_are_kept>},
      {"a storage whose data survives a restart says that it is durable", nothing, run_body<durability_is_declared>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks
