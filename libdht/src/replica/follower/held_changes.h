// HeldChanges: the changes that an old copy gets while it catches up. They are stored together at the end, because the
// copy may have to serve before that, and a tree is valid only if all its pages are from the same point in time.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <dht/storage.h>

#include "base/accounting/request_memory.h"
#include "wire/changes.h"

namespace dht::replica {

class HeldChanges {
 public:
  /// Returns false, and holds nothing more, if `memory` is used up.
  bool add(std::span<const StorageChange> changes, RequestMemory& memory) {
    if (changes.empty()) return true;
    wire::Changes list(changes);
    RequestMemory::Reservation reserved = memory.take(footprint_bytes({changes.size(), list.encoded().size()}));
    if (!reserved) return false;
    lists_.emplace_back(std::move(list), std::move(reserved));
    return true;
  }

  /// All changes in their order, and then `last`. They refer to this object.
  std::vector<StorageChange> followed_by(std::span<const StorageChange> last) const {
    std::vector<StorageChange> all;
    for (const auto& [list, reserved] : lists_)
      all.insert(all.end(), list.begin(), list.end());
    all.append_range(last);
    return all;
  }

 private:
  std::vector<std::pair<wire::Changes, RequestMemory::Reservation>> lists_;
};

}  // namespace dht::replica
