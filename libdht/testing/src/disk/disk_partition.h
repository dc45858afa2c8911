// SimulatedDisk::Partition: the entries and the state of one partition. It can undo the calls that are not synced yet.
//
// Thread rule: one thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/testing/simulated_disk.h>

namespace dht::testing {

class SimulatedDisk::Partition {
 public:
  Partition() = default;

  /// Call this before entries are read or written. The seed of a partition never changes.
  void set_scan_seed(std::uint64_t scan_seed) noexcept { scan_seed_ = scan_seed; }
  /// The seed with which entries were written. A caller that only drops the partition sets another one.
  std::uint64_t seed_of_entries() const noexcept { return seed_of_entries_; }

  std::optional<StoredEntry> get(std::string_view key) const;
  StorageWriteResult apply(std::span<const StorageChange> changes, std::string_view state);
  /// Like `apply`, for a staged copy, which keeps the earlier state. The next `apply` or `drop` ends the copy.
  StorageWriteResult stage(std::span<const StorageChange> changes);
  /// Loses any of the entries of a staged copy that has not ended. All calls must be synced.
  void lose_staged(std::mt19937_64& random);
  StorageWriteResult drop();
  ScanChunk scan(ScanCursor from, std::size_t max_bytes) const;
  ScanChunk scan_expired(std::uint64_t up_to_ms, std::size_t most) const;
  std::uint64_t next_expiry_ms() const noexcept;
  SimulatedDisk::Entries by_key() const;
  StorageStatistics statistics() const noexcept { return statistics_; }
  const std::string& state() const noexcept { return state_; }
  const std::string& synced_state() const noexcept { return undos_.empty() ? state_ : undos_.front().state; }
  bool is_empty() const noexcept { return entries_.empty() && state_.empty(); }

  /// The number of `apply` and `drop` calls so far.
  std::uint64_t position() const noexcept { return position_; }
  /// Makes the calls up to `position` durable.
  void sync(std::uint64_t position);
  std::uint64_t unsynced() const noexcept { return undos_.size(); }
  /// Undoes the last `count` calls, none of which may be synced.
  void undo(std::uint64_t count);

 private:
  using Place = std::pair<std::uint64_t, std::string>;  ///< position and key; scans go in this order
  using Entries = std::map<Place, StoredEntry>;
  /// The former values of what one call changed.
  struct Undo {
    std::vector<std::pair<Place, std::optional<StoredEntry>>> entries{};
    std::optional<Entries> all{};  ///< all former entries, after a drop
    std::string state{};
    bool is_staged = false;
  };

  Place place_of(std::string_view key) const;
  void put(const Place& place, std::optional<StoredEntry> entry);

  std::uint64_t scan_seed_ = 0;
  std::uint64_t seed_of_entries_ = 0;
  Entries entries_;
  std::string state_;
  bool is_staged_ = false;
  StorageStatistics statistics_;
  std::uint64_t position_ = 0;
  std::deque<Undo> undos_;  ///< one per call that is not synced
};

}  // namespace dht::testing
