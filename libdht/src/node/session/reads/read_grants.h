// ReadGrants: lets this node's backups answer reads, and the backups of its primaries, too
// (libdht/doc/internals/backup_reads.md). A backup asks only for the partitions that clients have read lately, so an
// idle cluster sends nothing. Asks and returns go back over the connection of the stream, so no connection is added.
//
// Thread rule: `run` on the strand, the other methods from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>

#include <dht/metrics.h>

#include "node/session/table/partition_set.h"
#include "node/session/table/partition_table.h"
#include "node/session/table/session_host.h"
#include "wire/read_grant.h"

namespace dht::node {

/// The read of one entry at a backup.
struct BackupRead {
  std::string_view key{};
  bool awaits_write = false;  ///< the read could overtake a write that this node has sent
  bool is_partial = false;    ///< see `BackupReader::read`
  // The result.
  std::optional<StoredEntry> entry{};
  std::uint64_t now_ms = 0;  ///< the cluster time, if the entry has an expiry
};

class ReadGrants {
 public:
  struct Parts {
    Transport& transport;
    Membership& membership;
    SessionHost& host;
    NodeMetrics& metrics;
    bool is_enabled = true;
  };

  ReadGrants(PartitionTable& table, const Parts& parts) : table_(table), parts_(parts) {}

  /// Returns true, and sets the result, if this node's backup can answer. Call it under the lock of a slot whose
  /// primary is another node.
  bool read(PartitionId partition, PartitionSlot& slot, BackupRead& read);

  /// Sends the recalls of the slot's replica, and goes on if they have expired. Call it under the slot's lock.
  void recall(PartitionSlot& slot, ReplicaActions& effects);

  /// While suspended, this node neither gives grants nor reads under those that it has.
  void set_suspended(bool is_suspended);

  // These ignore frames of other types.
  /// Returns false if the frame is malformed.
  bool on_request(const LinkInfo& from, const Frame& frame);
  void on_reply(const Peer& backup, const Frame& frame);

  /// Sends the asks that are due, and ends the recalls that have expired. Returns when to call it again.
  std::optional<Instant> run(Instant now);

 private:
  std::optional<ForwardCause> try_read(PartitionId partition, PartitionSlot& slot, BackupRead& read);
  void ask_soon(PartitionId partition);
  void ask(PartitionSet& partitions, bool is_round, Instant now);
  void grant(const Peer& backup, wire::ReadGrantMessage ask);
  std::optional<Instant> advance_recalls(PartitionSlot& slot, ReplicaActions& effects);
  std::optional<wire::ReadGrantMessage> decode(const Frame& frame) const;
  void wake();
  Duration longest_grant() const { return table_.lease() / 4; }

  PartitionTable& table_;
  const Parts parts_;
  const bool evicts_ = table_.map()->settings.when_full == WhenFull::evict;
  std::atomic<bool> gives_read_grants_ = parts_.is_enabled;
  std::atomic<bool> reads_here_ = parts_.is_enabled && !evicts_;
  PartitionSet wanted_{table_.size()};     ///< the slots with `rounds_to_ask`
  PartitionSet urgent_{table_.size()};     ///< these should not wait for the next round
  PartitionSet recalling_{table_.size()};  ///< the primaries with a recall
  std::atomic<bool> is_woken_ = false;
  std::atomic<bool> has_urgent_ = false;
  /// The asks of this process have the numbers after the first, which the clock makes unlike those of other processes.
  const std::uint64_t first_number_ = static_cast<std::uint64_t>(table_.now().since_start.count());
  std::atomic<std::uint64_t> last_number_ = first_number_;
  // On the strand.
  std::optional<Instant> next_round_;
  Instant next_urgent_{Duration::min()};
};

}  // namespace dht::node
