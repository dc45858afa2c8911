// FakeEntries: the entries of a FakeTable, with a clock that the caller sets.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/storage.h>
#include <dht/table.h>
#include <dht/testing/manual_scheduler.h>

#include "model/transaction_run.h"
#include "wire/changes.h"

namespace dht::testing {

class FakeEntries final : private base::PageStore {
 public:
  explicit FakeEntries(std::size_t max_value_bytes = kDefaultMaxValueBytes) noexcept
      : max_value_bytes_(max_value_bytes) {}

  /// Sets `result` to the entry, or to nullopt if the key does not exist. Returns Errc::unchanged if the entry's
  /// version is `ReadOptions::changed_from`.
  std::error_code read(std::string_view key, const ReadOptions& options, std::optional<Entry>& result);
  /// Carries out the transaction, and stores its changes if it succeeds. The limits are those of a node with the
  /// default partitions. The steps must have passed `check_steps`.
  std::error_code transact(std::span<const TransactionStep> steps, TransactionResult& result);
  std::error_code list(TableCursor from, const ListOptions& options, TablePage& page);
  /// Returns Errc::unchanged, and still a valid page, if the page has nothing new.
  std::error_code read_changes(const ChangeQuery& query, ChangePage& page);
  /// Makes all cursors and tokens of watches outdated.
  void forget_changes();

  /// Sets the clock, and removes the entries that have ended. Call this before each operation.
  void set_time(std::uint64_t now_ms);
  /// The time at which the next entry ends, or `kNeverExpires`.
  std::uint64_t next_end_ms() const noexcept;
  /// The number of entries that have not ended at `now_ms`.
  std::size_t size_at(std::uint64_t now_ms) const;

 private:
  /// The place of an entry in listings.
  struct Place {
    TableCursor cursor = 0;
    std::string key{};

    auto operator<=>(const Place&) const = default;
  };
  static Place place_of(std::string_view key);
  /// Returns nullptr if the key does not exist.
  const StoredEntry* find(std::string_view key) const;
  std::optional<std::string> read(const base::PageName& page, Version head_version) override;
  /// Replaces a head by the flat form of its tree, if that has at most `most_bytes`.
  std::error_code flatten(std::string_view key, Entry& entry, std::size_t most_bytes);
  void apply(const StorageChange& change);
  void apply_hidden(const StorageChange& change);
  /// `last_stamp_` must be that of the change.
  void record(const StorageChange& change, ChangeCause cause);

  std::size_t max_value_bytes_;
  std::uint64_t now_ms_ = 0;
  std::map<base::TreeId, std::map<base::PageNumber, std::string>> pages_;
  std::map<Place, StoredEntry> entries_;
  std::set<std::pair<std::uint64_t, Place>> ends_;  ///< the entries that end, by the time of their end
  /// As high as the versions of real nodes, which begin with the milliseconds since 1970.
  Version last_version_ = ManualScheduler::kStartOfWallClock << 16;

  struct Recorded {
    ChangeStamp stamp{};
    ChangeCause cause{};
    wire::Change change{};
    std::string events{};
  };
  bool is_watched_ = false;
  std::set<std::string, std::less<>> prefixes_with_values_;  ///< of all watches so far
  std::uint64_t lineage_ = 1;
  ChangeStamp last_stamp_{};
  ChangeStamp horizon_{};
  std::deque<Recorded> journal_;
};

}  // namespace dht::testing
