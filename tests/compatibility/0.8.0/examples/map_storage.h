// MapStorage: the smallest dht::Storage. It keeps the entries in memory, and completes every call inline.
//
//   dht::Node node{{}, {.storage = std::make_unique<MapStorage>()}};
//
// Thread rule: that of dht/storage.h. The partitions share nothing, so they need no mutex.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include <dht/storage.h>

class MapPartition final : public dht::PartitionStorage {
 public:
  explicit MapPartition(std::uint64_t scan_seed) : scan_seed_(scan_seed) {}

  std::optional<dht::StorageReadResult> get(std::string_view key, dht::StorageReadHandler /*later*/) override {
    const auto found = entries_.find(place_of(key));
    return found == entries_.end() ? dht::StorageReadResult{} : dht::StorageReadResult{.entry = found->second};
  }
  std::optional<dht::StorageWriteResult> apply(std::span<const dht::StorageChange> changes, std::string_view /*state*/,
                                               dht::StorageWriteHandler /*later*/) override {
    for (const dht::StorageChange& change : changes) {
      const Place place = place_of(change.key);
      if (const auto old = entries_.extract(place)) {
        bytes_ -= change.key.size() + old.mapped().value.size();
        expiries_.erase({old.mapped().expires_at_ms, place});
      }
      if (change.kind == dht::StorageChange::Kind::erase) continue;
      entries_.emplace(place, dht::entry_of(change));
      bytes_ += change.key.size() + change.value.size();
      if (change.expires_at_ms != 0) expiries_.emplace(change.expires_at_ms, place);
    }
    return dht::StorageWriteResult{};
  }
  std::optional<dht::StorageScanResult> scan(dht::ScanCursor from, std::size_t max_bytes,
                                             dht::StorageScanHandler /*later*/) override {
    dht::ScanChunk chunk;
    std::size_t bytes = 0;
    for (auto next = entries_.lower_bound({from, ""}); next != entries_.end(); ++next) {
      const auto& [position, key] = next->first;
      // A cursor cannot point between two keys with the same position.
      if (bytes >= max_bytes && !chunk.entries.empty() && position != chunk.entries.back().at) {
        chunk.next = position;
        break;
      }
      chunk.entries.push_back({key, next->second, position});
      bytes += key.size() + next->second.value.size();
    }
    return dht::StorageScanResult{.chunk = std::move(chunk)};
  }
  std::optional<dht::StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                     dht::StorageScanHandler /*later*/) override {
    dht::ScanChunk chunk;
    for (const auto& [expiry_ms, place] : expiries_) {
      if (expiry_ms > up_to_ms || chunk.entries.size() == most) break;
      chunk.entries.push_back({place.second, entries_.at(place), place.first});
    }
    return dht::StorageScanResult{.chunk = std::move(chunk)};
  }
  std::optional<dht::StorageWriteResult> drop(dht::StorageWriteHandler /*later*/) override {
    *this = MapPartition{scan_seed_};
    return dht::StorageWriteResult{};
  }
  std::uint64_t next_expiry_ms() const noexcept override {
    return expiries_.empty() ? kNeverExpires : expiries_.begin()->first;
  }
  dht::StorageStatistics statistics() const override { return {entries_.size(), bytes_}; }

 private:
  using Place = std::pair<dht::ScanCursor, std::string>;  // a key, behind its position in the order of scans
  Place place_of(std::string_view key) const { return {dht::scan_position(scan_seed_, key), std::string(key)}; }

  std::uint64_t scan_seed_;
  std::map<Place, dht::StoredEntry> entries_;
  std::set<std::pair<std::uint64_t, Place>> expiries_;
  std::uint64_t bytes_ = 0;
};

class MapStorage final : public dht::Storage {
 public:
  std::unique_ptr<dht::PartitionStorage> open(const dht::StoredPartitionId& /*id*/,
                                              const dht::PartitionOptions& options) override {
    return std::make_unique<MapPartition>(options.scan_seed);
  }
};
