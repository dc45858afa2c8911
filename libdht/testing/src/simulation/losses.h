// Losses writes into the histories which entries were lost because an operator gave up a node. If a map says that a
// partition may have lost entries, each of its keys lost its entry, or got the entry that an old copy had at the
// operator's command. This happened between the command and the first sight of the map.
//
// With a minimum of copies no entry may be lost even then, unless as many holders of the partition have lost their
// data.
//
// Without syncs a map may also declare a loss by itself, but only if no holder has stayed up, or after the patience.
// It may also do so for the copies of a disk that has returned to a recent state.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>

#include "operation_recorder.h"
#include "storage_watch.h"

namespace dht::testing::simulation {

class Losses {
 public:
  /// A partition has lost entries between `since` and now.
  struct Loss {
    PartitionId partition = 0;
    Instant since{};
  };

  Losses(OperationRecorder& recorder, const StorageWatch& storage_watch, const Setting& setting)
      : recorder_(recorder), storage_watch_(storage_watch), setting_(setting) {}

  /// An operator gives up all members called `name` that are down. Several may have had this name, one after the other.
  void give_up(std::string_view name);
  /// The same without force, so that no last copy may be lost.
  void remove(std::string_view name);
  /// An operator recovers the home cluster by force. A survivor that does not know the last holder of a partition uses
  /// its own copy.
  void accept_stale_copies();
  /// Takes each new map of the home cluster. Writes losses into the histories of `keys`, and possible losses into those
  /// of `arriving`: keys that joining nodes bring.
  void follow(const ClusterMapPtr& map, const std::set<std::string>& keys, const std::set<std::string>& arriving);
  /// True if the partition may have lost entries since the start.
  bool has_lost(PartitionId partition) const { return lost_.contains(partition); }
  bool has_lost_any() const noexcept { return !lost_.empty(); }
  /// True if a map has declared a loss, even one that the minimum of copies rules out.
  bool has_declared_any() const noexcept { return has_declared_any_; }
  /// `listener` gets each loss from within `follow`.
  void on_loss(Function<void(const Loss&)> listener) { on_loss_ = std::move(listener); }

 private:
  /// The time of the first command to give up a node, and all nodes' entries at the last command.
  struct GivenUp {
    Instant at{};
    std::vector<StorageWatch::NodeEntries> rooms{};
  };
  /// The holders of a partition since it last had the minimum of holders, all with their data.
  struct Holders {
    std::set<NodeId> nodes{};
    std::uint32_t minimum = 1;             ///< the lowest since then
    bool may_lack_joined_entries = false;  ///< a node was joining while the partition was short
  };

  bool has_lost_data(NodeId member) const;
  std::size_t count_lost(const Holders& holders) const;
  /// Why the partition may lose entries to a forced `forget`. Nullopt if the minimum of copies rules that out.
  std::optional<Excuse> excuse_of_forget(PartitionId partition);
  /// Why the partition may have lost entries between the two maps, without an operator's force.
  std::optional<Excuse> excuse_of_declaration(const ClusterMap& before, const ClusterMap& map, PartitionId partition);
  std::optional<Excuse> excuse_of_rollback(PartitionId partition);
  void follow_holders(const ClusterMap& map);
  GivenUp word(const std::vector<std::size_t>& places) const;
  GivenUp word_of_all() const;
  /// Returns the command by which the partition has lost entries between the two maps; null if it has lost none.
  const GivenUp* loss_between(const ClusterMap& before, const ClusterMap& map, PartitionId partition) const;
  void judge_unsynced_loss(const PartitionRecord& before, PartitionId partition);
  void lose(const std::string& key, PartitionId partition, const GivenUp& word, bool is_certain);
  void allow_merges(const std::string& key, Instant since, bool is_arriving);

  OperationRecorder& recorder_;
  const StorageWatch& storage_watch_;
  const Setting setting_;
  const Instant began_ = recorder_.world().timeline().now();
  Instant last_map_at_ = began_;
  ClusterMapPtr map_;
  std::set<PartitionId> lost_;  ///< partitions that may have lost entries
  bool has_declared_any_ = false;
  Function<void(const Loss&)> on_loss_ = [](const Loss&) {};
  std::map<NodeId, GivenUp> given_up_;
  std::set<NodeId> removed_;
  std::vector<Holders> holders_;                          ///< by partition; empty until the cluster has a minimum
  std::optional<GivenUp> recovered_;                      ///< the last forced recovery
  std::map<std::string, std::set<std::size_t>> repeats_;  ///< by key: indexes of merges from `allow_merges`
};

}  // namespace dht::testing::simulation
