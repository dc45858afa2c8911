#include "partition/write_batch_builder.h"

#include <unordered_map>

namespace dht::rocks {
namespace {

std::optional<ReplacedEntry> entry_after(const StorageChange& change) noexcept {
  if (change.kind == StorageChange::Kind::erase) return std::nullopt;
  return ReplacedEntry{change.value.size(), change.expires_at_ms};
}

}  // namespace

bool WriteBatchBuilder::look_up(const base::ScanOrder& order, Find find) {
  std::unordered_map<std::string_view, std::optional<ReplacedEntry>> changed;
  targets_.reserve(changes_.size());
  for (const StorageChange& change : changes_) {
    Target& target = targets_.emplace_back(Target{order(change.key)});
    std::optional<ReplacedEntry>& before = target.found.before;
    if (const auto earlier = changed.find(change.key); earlier != changed.end()) {
      before = earlier->second;
    } else if (!find(target.position, change, target.found)) {
      return false;
    }
    if (before && !before->is_unreadable) {
      --statistics_.entries;
      if (before->expires_at_ms != 0) --added_expiring_;
      statistics_.bytes -= change.key.size() + before->value_bytes;
    }
    const std::optional<ReplacedEntry> after = entry_after(change);
    if (after && before && target.found.operand.empty()) overwritten_ += {1, change.key.size() + before->value_bytes};
    if (after) statistics_ += {1, change.key.size() + after->value_bytes};
    if (after && after->expires_at_ms != 0) ++added_expiring_;
    if (&change != &changes_.back() && !omits_entries_) changed[change.key] = after;
  }
  return true;
}

void WriteBatchBuilder::add_to(rocksdb::WriteBatch& batch) const {
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    const StorageChange& change = changes_[i];
    const ScanCursor position = targets_[i].position;
    const auto& [before, operand] = targets_[i].found;
    const std::string key = entry_key(partition_, position, change.key);
    if (before && before->expires_at_ms != 0)
      batch.Delete(expiry_key(partition_, before->expires_at_ms, position, change.key));
    if (change.kind == StorageChange::Kind::put) {
      if (!operand.empty()) {
        batch.Merge(key, operand);
      } else if (!omits_entries_) {
        batch.Put(key, entry_value(change));
      }
      if (change.expires_at_ms != 0) batch.Put(expiry_key(partition_, change.expires_at_ms, position, change.key), {});
    } else if (before) {
      batch.Delete(key);
    }
  }
}

std::optional<KnownEntry> WriteBatchBuilder::known_after() const {
  if (changes_.empty()) return std::nullopt;
  return KnownEntry{std::string(changes_.back().key), entry_after(changes_.back())};
}

}  // namespace dht::rocks
