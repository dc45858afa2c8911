// JoinSource: this node's own table, as `JoinUpload` reads it.
//
// Thread rule: on the strand; `add_written_keys` from any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/session/table/partition_table.h"

namespace dht::node {

class JoinSource {
 public:
  /// The keys that clients have written, each with the first of these writes.
  using WrittenKeys = std::map<std::string, ReplicaActions::WrittenKey>;

  JoinSource(PartitionTable& table, Scheduler& strand) : table_(table), strand_(strand) {}

  /// Like KeyOperations::scan. Returns no entries unless this node is primary. Calls `handler` in a later task
  /// on the strand, unless the replica is closed first.
  void scan(PartitionId partition, ScanCursor from, std::size_t max_bytes, std::size_t most_flat_bytes,
            StorageScanHandler handler);
  /// Each entry that is written from now on has a greater version, even if its intent exists already.
  Version last_version(PartitionId partition) const;
  /// No version that the partition has given is greater, not even that of an entry that is erased.
  Version clock(PartitionId partition) const;
  /// Reads one key, even while the table is paused. This node must be the key's primary.
  void peek(std::string_view key, Function<void(std::error_code, std::optional<StoredEntry>)> handler);
  /// Marks this version of the entry as a copy from `cluster`. `marked` is the entry's present mark.
  void mark_copy(const std::string& key, Version version, ClusterId marked, ClusterId cluster);
  bool has_second_mark(const std::string& key, Version version, ClusterId cluster) const;

  void note_written_keys(bool note);
  void add_written_keys(const std::vector<ReplicaActions::WrittenKey>& keys);
  /// Returns the written keys that were noted since the last call.
  WrittenKeys take_written_keys();
  std::size_t written_keys() const;

 private:
  PartitionTable& table_;
  Scheduler& strand_;
  /// For entries that are copies from two clusters. An entry stores only one mark. If a failed join to a second cluster
  /// replaced that mark, a later join to the first cluster would bring back entries that were deleted there.
  std::map<std::pair<ClusterId, std::string>, Version> second_marks_;
  mutable base::Mutex mutex_;
  WrittenKeys written_keys_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
