// JoinSource: this node's own table, as `JoinUpload` reads it.
//
// Thread rule: on the strand; `add_written_keys` from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/session/extra_entry_origins.h"
#include "node/session/table/partition_table.h"

namespace dht::node {

class JoinSource {
 public:
  /// The keys that clients have written, each with the first of these writes.
  using WrittenKeys = std::map<std::string, ReplicaActions::WrittenKey>;

  JoinSource(PartitionTable& table, Scheduler& strand) : table_(table), strand_(strand) {}

  /// Like KeyOperations::scan. Returns no entries unless this node is primary. If the scan completes later, calls
  /// `handler` on the strand.
  std::optional<StorageScanResult> scan(PartitionId partition, ScanCursor from, std::size_t max_bytes,
                                        StorageScanHandler& handler);
  /// Ends the pending scans without entries. Call this when the storages are closed.
  void end_scans();
  Version last_version(PartitionId partition) const;
  /// Reads one key, even while the table is paused. This node must be the key's primary.
  void peek(std::string_view key, Function<void(std::error_code, std::optional<StoredEntry>)> handler);
  void mark_copy(std::string_view key, Version version, ClusterId cluster);
  ExtraEntryOrigins& further_copies() noexcept { return further_copies_; }

  void note_written_keys(bool note);
  void add_written_keys(const std::vector<ReplicaActions::WrittenKey>& keys);
  /// Returns the written keys that were noted since the last call.
  WrittenKeys take_written_keys();
  std::size_t written_keys() const;

 private:
  using ScanId = std::uint64_t;
  void end_scan(ScanId id, StorageScanResult scanned);

  PartitionTable& table_;
  Scheduler& strand_;
  ExtraEntryOrigins further_copies_;
  ScanId last_scan_ = 0;
  mutable base::Mutex mutex_;
  WrittenKeys written_keys_ DHT_GUARDED_BY(mutex_);
  std::map<ScanId, StorageScanHandler> scans_ DHT_GUARDED_BY(mutex_);  ///< the storage completes these later
};

}  // namespace dht::node
