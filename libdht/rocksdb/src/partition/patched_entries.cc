#include "partition/patched_entries.h"

#include <utility>

#include "layout.h"

namespace dht::rocks {

PatchedEntries::Bytes PatchedEntries::find(std::string_view key) {
  const std::lock_guard lock(mutex_);
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return nullptr;
  items_.splice(items_.end(), items_, found->second);
  return found->second->bytes;
}

PatchedEntries::Bytes PatchedEntries::take(std::string_view key) {
  const std::lock_guard lock(mutex_);
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return nullptr;
  Bytes bytes = found->second->bytes;
  erase(found->second);
  return bytes;
}

void PatchedEntries::put(std::string key, std::string bytes) {
  const std::uint64_t size = key.size() + bytes.size();
  if (size > limit_bytes_) return;
  Items added;
  added.push_back({std::move(key), std::make_shared<const std::string>(std::move(bytes))});
  const std::lock_guard lock(mutex_);
  while (used_bytes_ + size > limit_bytes_)
    erase(items_.begin());
  by_key_.emplace(added.front().key, added.begin());
  items_.splice(items_.end(), added);
  used_bytes_ += size;
}

void PatchedEntries::erase_partition(StoredPartitionId partition) {
  const std::string prefix = boundary_key(partition);
  const std::lock_guard lock(mutex_);
  for (auto next = by_key_.lower_bound(prefix); next != by_key_.end() && next->first.starts_with(prefix);) {
    const Items::iterator item = next->second;
    ++next;
    erase(item);
  }
}

void PatchedEntries::erase(Items::iterator item) noexcept {
  used_bytes_ -= item->key.size() + item->bytes->size();
  by_key_.erase(item->key);
  items_.erase(item);
}

}  // namespace dht::rocks
