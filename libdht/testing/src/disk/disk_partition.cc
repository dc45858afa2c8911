#include "disk_partition.h"

#include <algorithm>

#include <dht/entry.h>
#include <dht/error.h>

#include "base/assert.h"

namespace dht::testing {

SimulatedDisk::Partition::Place SimulatedDisk::Partition::place_of(std::string_view key) const {
  return {scan_position(scan_seed_, key), std::string(key)};
}

std::optional<StoredEntry> SimulatedDisk::Partition::get(std::string_view key) const {
  const auto found = entries_.find(place_of(key));
  return found == entries_.end() ? std::nullopt : std::optional(found->second);
}

void SimulatedDisk::Partition::put(const Place& place, std::optional<StoredEntry> entry) {
  const auto bytes = [&](const StoredEntry& of) { return place.second.size() + of.value.view().size(); };
  if (const auto found = entries_.find(place); found != entries_.end()) {
    --statistics_.entries;
    statistics_.bytes -= bytes(found->second);
    entries_.erase(found);
  }
  if (!entry) return;
  ++statistics_.entries;
  statistics_.bytes += bytes(*entry);
  entries_.emplace(place, std::move(*entry));
}

StorageWriteResult SimulatedDisk::Partition::apply(std::span<const StorageChange> changes, std::string_view state) {
  for (const StorageChange& change : changes) {
    if (change.key.size() > kMaxKeyBytes) return {Errc::too_large};
    if (change.kind == StorageChange::Kind::put && change.version == 0) return {Errc::invalid_argument};
  }
  if (!changes.empty()) seed_of_entries_ = scan_seed_;
  Undo undo{.state = std::exchange(state_, std::string(state)), .is_staged = std::exchange(is_staged_, false)};
  for (const StorageChange& change : changes) {
    const Place place = place_of(change.key);
    undo.entries.emplace_back(place, get(change.key));
    put(place, change.kind == StorageChange::Kind::put ? std::optional(entry_of(change)) : std::nullopt);
  }
  ++position_;
  undos_.push_back(std::move(undo));
  return {};
}

StorageWriteResult SimulatedDisk::Partition::stage(std::span<const StorageChange> changes) {
  const StorageWriteResult written = apply(changes, state_);
  if (!written.error) is_staged_ = true;
  return written;
}

void SimulatedDisk::Partition::lose_staged(std::mt19937_64& random) {
  if (!std::exchange(is_staged_, false)) return;
  for (const auto& [place, entry] : Entries(entries_)) {
    if (random() % 2 == 0) put(place, std::nullopt);
  }
}

StorageWriteResult SimulatedDisk::Partition::drop() {
  undos_.push_back({.all = std::exchange(entries_, {}),
                    .state = std::exchange(state_, {}),
                    .is_staged = std::exchange(is_staged_, false)});
  statistics_ = {};
  ++position_;
  return {};
}

ScanChunk SimulatedDisk::Partition::scan(ScanCursor from, std::size_t max_bytes) const {
  ScanChunk chunk;
  std::size_t bytes = 0;
  for (auto at = entries_.lower_bound({from, {}}); at != entries_.end(); ++at) {
    const auto& [place, entry] = *at;
    const bool is_another = chunk.entries.empty() || place.first >= chunk.next;
    if (is_another && bytes >= max_bytes && !chunk.entries.empty()) return chunk;
    chunk.entries.push_back({place.second, entry, place.first});
    bytes += place.second.size() + entry.value.view().size();
    chunk.next = place.first + 1;
  }
  chunk.next = kScanEnd;
  return chunk;
}

ScanChunk SimulatedDisk::Partition::scan_expired(std::uint64_t up_to_ms, std::size_t most) const {
  ScanChunk chunk;
  for (const auto& [place, entry] : entries_) {
    if (entry.expires_at_ms != 0 && entry.expires_at_ms <= up_to_ms)
      chunk.entries.push_back({place.second, entry, place.first});
  }
  std::ranges::stable_sort(chunk.entries, {}, [](const ScannedEntry& scanned) { return scanned.entry.expires_at_ms; });
  if (chunk.entries.size() > most) chunk.entries.resize(most);
  return chunk;
}

std::uint64_t SimulatedDisk::Partition::next_expiry_ms() const noexcept {
  std::uint64_t next = PartitionStorage::kNeverExpires;
  for (const auto& [place, entry] : entries_) {
    if (entry.expires_at_ms != 0) next = std::min(next, entry.expires_at_ms);
  }
  return next;
}

SimulatedDisk::Entries SimulatedDisk::Partition::by_key() const {
  SimulatedDisk::Entries all;
  for (const auto& [place, entry] : entries_)
    all.emplace(place.second, entry);
  return all;
}

void SimulatedDisk::Partition::sync(std::uint64_t position) {
  while (!undos_.empty() && position_ - undos_.size() < position)
    undos_.pop_front();
}

void SimulatedDisk::Partition::undo(std::uint64_t count) {
  for (; count > 0; --count) {
    DHT_ASSERT(!undos_.empty());
    Undo& last = undos_.back();
    state_ = std::move(last.state);
    is_staged_ = last.is_staged;
    if (last.all) {
      for (auto& [place, entry] : *last.all)
        put(place, std::move(entry));
    }
    for (; !last.entries.empty(); last.entries.pop_back())
      put(last.entries.back().first, std::move(last.entries.back().second));
    undos_.pop_back();
    --position_;
  }
}

}  // namespace dht::testing
