// DurablePartition: which puts are logged as patches, and its part of PatchedEntries.
#include <new>

#include "partition/durable_partition.h"
#include "patches.h"

namespace dht::rocks {

bool DurablePartition::may_patch(const StorageChange& change) const noexcept {
  return change.kind == StorageChange::Kind::put && change.value.size() >= kLeastLoggedPatchBytes &&
         engine_.database.takes_patches();
}

Replacement DurablePartition::replacement_of(const EntryValueView& entry, const StorageChange* put) const {
  Replacement found{.before = ReplacedEntry{entry.value.size(), entry.expires_at_ms}};
  if (put != nullptr && may_patch(*put)) found.operand = operand_if_small(entry, *put);
  return found;
}

PatchedEntries::Bytes DurablePartition::take_patched(ScanCursor position, std::string_view key) {
  return may_be_patched(position) ? engine_.patched.take(entry_key(name_, position, key)) : nullptr;
}

void DurablePartition::keep_patched(ScanCursor position, const StorageChange& put, std::string_view operand) noexcept
    try {
  const std::optional<PatchOperandView> logged = parse_patch_operand(operand);
  if (!logged) return;
  patched_ |= bit_of(position);
  engine_.patched.put(entry_key(name_, position, put.key), entry_value(put, logged->entry.patches));
} catch (const std::bad_alloc&) {
  return;  // RocksDB has the entry
}

void DurablePartition::forget_patched() {
  if (patched_ != 0) engine_.patched.erase_partition(name_);
  patched_ = 0;
}

}  // namespace dht::rocks
