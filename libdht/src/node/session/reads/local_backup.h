// LocalBackup: this node's backup of one partition, as a `request::RunsAtBackup` uses it.
//
// Thread rule: exists only under the lock of a slot whose primary is another node.
#pragma once

#include <optional>
#include <string_view>

#include "node/session/reads/read_grants.h"

namespace dht::node {

struct LocalBackup {
  /// See `ReadGrants::read`.
  bool read(std::string_view key, std::optional<Entry>& entry) const {
    return grants.read(partition, slot, key, awaits_write, entry);
  }
  /// Only after a successful `read`.
  const base::AbsenceMarks& marks() const noexcept { return slot.replica->absence_marks(); }

  ReadGrants& grants;
  PartitionId partition;
  PartitionSlot& slot;
  bool awaits_write;
};

}  // namespace dht::node
