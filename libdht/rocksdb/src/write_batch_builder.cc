#include "write_batch_builder.h"

#include <algorithm>

namespace dht::rocks {

rocksdb::Status WriteBatchBuilder::make(std::span<const StorageChange> changes, std::string_view state,
                                        ReadScope reach) {
  several_ = changes.size() > 1;
  for (const StorageChange& change : changes) {
    rocksdb::Status status = add(change, reach);
    if (!status.ok()) return status;
  }
  batch_.Put(partition_key(partition_), partition_value(statistics_, state));
  return rocksdb::Status::OK();
}

rocksdb::Status WriteBatchBuilder::add(const StorageChange& change, ReadScope reach) {
  const ScanCursor position = order_(change.key);
  const std::string key = entry_key(partition_, position, change.key);
  std::optional<ReplacedEntry> before;
  rocksdb::Status status = find(change.key, key, reach, before);
  if (!status.ok()) return status;
  if (before) {
    --statistics_.entries;
    statistics_.bytes -= change.key.size() + before->value_bytes;
    if (before->expires_at_ms != 0) batch_.Delete(expiry_key(partition_, before->expires_at_ms, position, change.key));
  }
  std::optional<ReplacedEntry> after;
  if (change.kind == StorageChange::Kind::put) {
    batch_.Put(key, entry_value(change));
    after = {change.value.size(), change.expires_at_ms};
    statistics_ += {1, change.key.size() + change.value.size()};
    if (change.expires_at_ms != 0) {
      batch_.Put(expiry_key(partition_, change.expires_at_ms, position, change.key), {});
      earliest_expiry_ms_ = std::min(earliest_expiry_ms_, change.expires_at_ms);
    }
  } else if (before) {
    batch_.Delete(key);
  }
  if (several_) made_[change.key] = after;
  return status;
}

rocksdb::Status WriteBatchBuilder::find(std::string_view key, std::string_view key_on_disk, ReadScope reach,
                                        std::optional<ReplacedEntry>& found) {
  if (const auto made = made_.find(key); made != made_.end()) {
    found = made->second;
    return rocksdb::Status::OK();
  }
  if (known_ && known_->key == key) {
    found = known_->entry;
    return rocksdb::Status::OK();
  }
  rocksdb::PinnableSlice value;
  rocksdb::Status status = database_.read(key_on_disk, reach, value);
  if (status.IsNotFound()) return rocksdb::Status::OK();
  if (!status.ok()) return status;
  const std::optional<EntryValueView> entry = parse_entry_value({value.data(), value.size()});
  if (!entry) {
    database_.malformed_entry();
    return rocksdb::Status::Corruption();
  }
  found = {entry->value.size(), entry->expires_at_ms};
  return status;
}

std::optional<KnownEntry> WriteBatchBuilder::known_after(std::span<const StorageChange> changes) const {
  if (changes.empty()) return known_;
  const StorageChange& last = changes.back();
  KnownEntry known{.key = std::string(last.key)};
  if (last.kind == StorageChange::Kind::put) known.entry = {last.value.size(), last.expires_at_ms};
  return known;
}

}  // namespace dht::rocks
