// LocalBackup: this node's backup of one partition, as a `request::RunsAtBackup` uses it.
//
// Thread rule: exists only under the lock of a slot whose primary is another node.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "model/transaction_run.h"
#include "node/session/reads/read_grants.h"

namespace dht::node {

struct LocalBackup {
  // These return false if the primary must answer.

  bool read(std::string_view key, std::optional<Entry>& entry) const {
    BackupRead read{.key = key, .awaits_write = awaits_write};
    if (!grants.read(partition, slot, read)) return false;
    if (read.entry) {
      entry = Entry{std::move(read.entry->value), read.entry->version};
      entry->ttl = base::ttl_at(read.now_ms, read.entry->expires_at_ms);
    }
    return true;
  }
  /// The steps must only read. A transaction that fails goes to the primary, too.
  bool run(std::span<const TransactionStep> steps, TransactionResult& result) const;

  ReadGrants& grants;
  PartitionId partition;
  PartitionSlot& slot;
  bool awaits_write;
};

}  // namespace dht::node
