// JoinEntries: entries under contested keys that a node puts into its own table before it joins. An entry that the home
// cluster has acknowledged is one merge in the history of its key, however many attempts the join takes. Any other
// entry has one merge for each attempt.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "dice.h"
#include "operation_recorder.h"
#include "storage_watch.h"

namespace dht::testing::simulation {

class JoinEntries {
 public:
  JoinEntries(OperationRecorder& recorder, const StorageWatch& storage_watch, std::uint64_t seed)
      : recorder_(recorder), storage_watch_(storage_watch), dice_(seed) {}

  /// Puts an entry under some of the keys. `packed` is called when all puts are answered, perhaps at once, but not if
  /// the process ends first.
  void pack(std::size_t place, const std::vector<std::string>& keys, std::chrono::milliseconds deadline,
            Function<void()> packed);
  /// All entries have arrived: the node has joined, or the join failed after the cluster had acknowledged them.
  void arrive(std::size_t place);
  bool has_any(std::size_t place) const { return bags_.contains(place) && !bags_.at(place).items.empty(); }
  /// The node ends. Entries that were on their way may still arrive.
  void lose(std::size_t place) { bags_.erase(place); }

 private:
  struct Item {
    std::string key;
    Ledger::Line merge;
  };
  struct JoinBatch {
    std::size_t unanswered = 0;
    std::vector<Item> items{};
    Function<void()> packed{};
  };

  /// Before another attempt: ends the merges of acknowledged entries, and adds a merge for each other entry.
  void sort(std::size_t place, JoinBatch& bag);
  void find_what_was_kept(std::size_t place, const std::vector<std::string>& keys, JoinBatch& bag);
  void on_answer(std::size_t place, unsigned incarnation, const std::string& key, const Operation& put);

  OperationRecorder& recorder_;
  const StorageWatch& storage_watch_;
  Dice dice_;
  std::map<std::size_t, JoinBatch> bags_;  ///< by place
  std::uint64_t entries_ = 0;
};

}  // namespace dht::testing::simulation
