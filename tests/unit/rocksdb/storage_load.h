// StorageLoad: makes random calls of a storage as a node does, and tells them to the model. The calls are writes,
// small edits of a large value, edits of a tree, drops, full copies, syncs and reads. With small limits, the storage's
// own threads flush, compact and free between them.
//
// Thread rule: one thread.
#pragma once

#include <array>
#include <chrono>
#include <deque>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "damaged_files.h"
#include "patches.h"
#include "storage_model.h"
#include "tree_edits.h"

namespace dht::testing {

class StorageLoad {
 public:
  /// The storage of `trial` must be open.
  StorageLoad(Trial& trial, StorageModel& model, std::mt19937_64& random)
      : trial_(trial), model_(model), random_(random) {
    for (PartitionId id = 0; id < StorageModel::kPartitions; ++id)
      partitions_[id] = trial.partition(id);
  }

  /// Returns false if a call has failed. The load must then end.
  bool step() {
    const auto id = static_cast<PartitionId>(below(StorageModel::kPartitions));
    if (!copies_[id].empty()) return step_of_copy(id);
    // A crash has left a part of a copy.
    if (model_.now().state_before_staging[id]) return drop_partition(id);
    if (below(6) == 0) return edit_tree(id);
    const std::uint64_t chance = below(100);
    if (chance < 15) return edit(id);
    if (chance < 35) return write(id);
    if (chance < 50) return sync_partition(id);
    if (chance < 60) return read(id);
    if (chance < 78) return begin_copy(id);
    if (chance < 88) return drop_partition(id);
    if (chance < 96) return erase_all(id);
    return reopen(id);
  }

 private:
  static constexpr std::uint64_t kKeys = 200;
  static constexpr std::size_t kEntriesOfChunk = 12;

  /// A change with its bytes. An erase has no entry.
  struct Change {
    std::string key;
    std::optional<StoredEntry> entry{};
  };

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  std::string any_key() { return std::to_string(below(kKeys)); }
  StoredEntry new_entry() {
    const Version version = 1 + below(1'000'000);
    return {Value(noise(random_(), 500 + below(1000))), version, {}, below(4) == 0 ? version : 0};
  }

  bool apply(PartitionId id, const std::vector<Change>& changes) {
    std::vector<StorageChange> views;
    for (const auto& [key, entry] : changes)
      views.push_back(entry ? put_of(key, *entry) : StorageChange{.kind = StorageChange::Kind::erase, .key = key});
    return apply_views(id, views);
  }
  bool apply_views(PartitionId id, std::span<const StorageChange> views) {
    const std::string state = fmt::format("call {}", model_.calls() + 1);
    model_.apply(id, views, state);
    const auto call = [&](StorageWriteHandler later) { return partitions_[id]->apply(views, state, std::move(later)); };
    return !await<StorageWriteResult>(call).error;
  }
  bool write(PartitionId id) {
    std::vector<Change> changes(1 + below(4));
    for (Change& change : changes)
      change = {any_key(), below(4) == 0 ? std::nullopt : std::optional(new_entry())};
    return apply(id, changes);
  }
  /// All but the first are logged as patches.
  bool edit(PartitionId id) {
    const std::string key = "0";
    const auto found = model_.entries(id).find(key);
    const bool is_large =
        found != model_.entries(id).end() && found->second.value.size() >= rocks::kLeastLoggedPatchBytes;
    std::string value = is_large ? found->second.value : noise(random_(), 2 * rocks::kLeastLoggedPatchBytes);
    for (std::uint64_t edits = 1 + below(4); edits > 0; --edits) {
      value.replace(below(value.size()), below(20), noise(random_(), below(30)));
      StoredEntry entry = new_entry();
      entry.value = Value(value);
      if (!apply(id, {{key, entry}})) return false;
    }
    return true;
  }
  bool edit_tree(PartitionId id) {
    TreeEdits edits(*partitions_[id], model_.entries(id), random_);
    for (std::uint64_t left = 1 + below(3); left > 0; --left) {
      if (!edits.edit([&](std::span<const StorageChange> changes) { return apply_views(id, changes); })) return false;
    }
    return true;
  }
  bool erase_all(PartitionId id) {
    std::vector<Change> changes;
    for (const auto& [key, entry] : model_.entries(id))
      changes.push_back({key});
    return apply(id, changes);
  }
  bool drop_partition(PartitionId id) {
    copies_[id].clear();
    model_.drop(id);
    return !drop(*partitions_[id]);
  }
  bool sync_partition(PartitionId id) {
    if (sync(*partitions_[id])) return false;
    model_.note_sync(id);
    return true;
  }
  bool read(PartitionId id) {
    const std::string key = any_key();
    const StorageReadResult found = get(*partitions_[id], key);
    if (found.error) return false;
    const auto expected = model_.entries(id).find(key);
    REQUIRE(found.entry == (expected == model_.entries(id).end() ? std::nullopt : std::optional(expected->second)));
    return true;
  }
  bool reopen(PartitionId id) {
    partitions_[id].reset();
    partitions_[id] = trial_.partition(id);
    return true;
  }

  bool begin_copy(PartitionId id) {
    if (!drop_partition(id) || !apply(id, {})) return false;
    std::map<ScanCursor, std::string> keys;
    for (std::uint64_t draws = 1 + below(below(4) == 0 ? kKeys : kKeys / 4); draws > 0; --draws) {
      const std::string key = any_key();
      keys[scan_position(0, key)] = key;
    }
    for (const auto& [position, key] : keys)
      copies_[id].push_back(key);
    return true;
  }
  /// A copy is staged only when the space of the former one is free, so most first chunks wait a little for that.
  bool expect_chunk(PartitionId id) {
    int waits = model_.entries(id).empty() && below(4) != 0 ? 50 : 0;
    for (; !partitions_[id]->expect_chunk(); --waits) {
      if (waits == 0) return false;
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    return true;
  }
  bool step_of_copy(PartitionId id) {
    const std::uint64_t chance = below(100);
    if (chance < 2) return drop_partition(id);
    if (chance < 4) return read(id);
    // As in a learner, the first chunk comes before all other writes.
    if (chance < 25 && !model_.entries(id).empty()) return chance < 8 ? edit(id) : write(id);
    std::vector<Change> chunk;
    for (; !copies_[id].empty() && chunk.size() < kEntriesOfChunk; copies_[id].pop_front())
      chunk.push_back({copies_[id].front(), new_entry()});
    if (expect_chunk(id)) model_.begin_staging(id);
    if (!apply(id, chunk)) return false;
    return !copies_[id].empty() || (apply(id, {}) && sync_partition(id));
  }

  Trial& trial_;
  StorageModel& model_;
  std::mt19937_64& random_;
  std::array<std::unique_ptr<PartitionStorage>, StorageModel::kPartitions> partitions_;
  std::array<std::deque<std::string>, StorageModel::kPartitions> copies_;  ///< the keys that are still to be sent
};

}  // namespace dht::testing
