// KnownDifferences: the copies of other members from which this node's copies differ.
//
// Both members of a difference store it, so the leader learns of it from either one, and from a wrong member with its
// first report. The primary finds the difference. The backup takes it from the leader's list, but only while its own
// last comparison agrees, so an outdated list cannot bring a difference back. Each member forgets the difference when
// it takes part in a comparison that finds none, or when its own copy or the other member is gone. A copy
// that has only moved away may return as an old copy.
//
// Thread rule: on the strand.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "node/session/table/partition_table.h"
#include "wire/scrub_record.h"

namespace dht::node {

class KnownDifferences {
 public:
  /// The result of a primary's comparison of one partition.
  struct ComparisonResult {
    PartitionId partition = 0;
    std::set<NodeId> differing{};
    bool is_complete = false;
    bool has_equal_backup = false;
  };

  /// `on_change` is called after each change of `differences`.
  KnownDifferences(wire::CopyDifferences& differences, Function<void()> on_change)
      : differences_(differences), on_change_(std::move(on_change)) {}

  void note_comparison(const ComparisonResult& result, const ClusterMap& map);
  /// Takes this node's differences, and their outliers, from the leader's list.
  void learn(const std::vector<CopyFault>& faults, const PartitionTable& table);
  void forget_ended(const PartitionTable& table);
  void add_to(NodeReport& report, NodeId self) const;

 private:
  void learn_partition(PartitionId partition, NodeId peer, NodeId outlier, const PartitionTable& table);
  void replace_former_peers(const ClusterMap& map, NodeId self);

  wire::CopyDifferences& differences_;
  Function<void()> on_change_;
};

}  // namespace dht::node
