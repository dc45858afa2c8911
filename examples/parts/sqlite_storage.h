// SqliteStorage: a durable dht::Storage in one SQLite file. Copy it with sqlite_database.h, and link with -lsqlite3.
//
//   dht::Node node{{.partitions = 64}, {.storage = std::make_unique<SqliteStorage>("table.db")}};
//
// All partitions write into one open transaction, and `sync` commits it. So a crash undoes only whole calls, and only
// the last ones. An error may roll that transaction back, so each error of SQLite fails the whole storage.
//
// Every call completes inline, so a sync holds up the node's event loop, and a node syncs each partition when it
// starts. Choose few partitions: with 1024, a start takes seconds if a sync takes milliseconds.
//
// Thread rule: that of dht/storage.h. One mutex guards the database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/storage.h>

#include "sqlite_database.h"

class SqliteStorage final : public dht::Storage {
 public:
  /// Opens or creates `file`. Throws if that fails, or if another process has the file open. The node refuses puts
  /// when the disk has only `reserve` bytes left, because erases and SQLite's log need room, too.
  explicit SqliteStorage(const std::filesystem::path& file, std::uint64_t reserve = std::uint64_t{256} << 20U)
      : file_(std::filesystem::absolute(file)), reserve_(reserve), database_(file_) {
    database_.run_script(kSetup);
    for (auto rows = database_.query("SELECT cluster, part FROM partitions"); rows.next();)
      stored_.push_back({dht::ClusterId{rows.number(0)}, static_cast<dht::PartitionId>(rows.number(1))});
  }
  ~SqliteStorage() override {
    on_failure(nullptr);
    static_cast<void>(commit());  // a failure loses only what was not synced
  }

  using Storage::open;
  std::unique_ptr<dht::PartitionStorage> open(const dht::StoredPartitionId& id,
                                              const dht::PartitionOptions& options) override;
  bool is_durable() const noexcept override { return true; }
  std::vector<dht::StoredPartitionId> stored() const override { return stored_; }

  bool is_full() const noexcept override { return free_disk_bytes() == 1; }
  std::uint64_t reserve_bytes() const noexcept override { return reserve_; }
  std::uint64_t free_disk_bytes() const noexcept override {
    std::error_code error;
    const std::uint64_t available = std::filesystem::space(file_, error).available;
    if (error) return 0;  // not known
    return available > reserve_ ? available - reserve_ : 1;
  }

  void on_failure(dht::Function<void(std::string)> handler) override {
    const std::lock_guard lock(mutex_);
    on_failure_ = std::move(handler);
    report_failure();
  }

 private:
  class Partition;

  static constexpr const char* kSetup = R"(
    PRAGMA locking_mode = EXCLUSIVE;
    PRAGMA auto_vacuum = FULL;  -- erases give their room back to the disk
    PRAGMA secure_delete = OFF;  -- a drop need not write its pages to the log
    PRAGMA journal_mode = WAL;
    PRAGMA journal_size_limit = 16777216;
    PRAGMA synchronous = FULL;
    PRAGMA fullfsync = ON;  -- for macOS
    PRAGMA cache_size = -65536;  -- 64 MiB
    BEGIN EXCLUSIVE;
    CREATE TABLE IF NOT EXISTS entries (cluster, part, position, key, version, copy_of, expiry, value);
    CREATE UNIQUE INDEX IF NOT EXISTS scan_order ON entries (cluster, part, position, key);
    CREATE INDEX IF NOT EXISTS expiry_order ON entries (cluster, part, expiry) WHERE expiry IS NOT NULL;
    CREATE TABLE IF NOT EXISTS partitions (cluster, part, entries, bytes, state, PRIMARY KEY (cluster, part));
    COMMIT;
  )";

  /// Runs `work` under the mutex. After an exception nothing runs any more, so half a call is never committed.
  std::error_code guarded(const auto& work) {
    const std::lock_guard lock(mutex_);
    try {
      if (!failure_) work();
    } catch (const std::exception& error) {
      failure_ = error.what();
      report_failure();
    }
    return failure_ ? std::make_error_code(std::errc::io_error) : std::error_code();
  }

  void report_failure() {
    if (failure_ && on_failure_) std::exchange(on_failure_, nullptr)(*failure_);
  }

  std::error_code write(const auto& work) {
    return guarded([&] {
      if (!database_.is_in_transaction()) database_.run("BEGIN");
      work();
    });
  }

  std::error_code commit() {
    return guarded([&] {
      if (!database_.is_in_transaction()) return;
      database_.run("COMMIT");
      // The files shrink only at a checkpoint.
      if (is_full()) database_.run("PRAGMA wal_checkpoint(TRUNCATE)");
    });
  }

  const std::filesystem::path file_;
  const std::uint64_t reserve_;
  std::vector<dht::StoredPartitionId> stored_;
  std::mutex mutex_;
  SqliteDatabase database_;
  std::optional<std::string> failure_;
  dht::Function<void(std::string)> on_failure_;
};

class SqliteStorage::Partition final : public dht::PartitionStorage {
 public:
  Partition(SqliteStorage& storage, const dht::StoredPartitionId& id, std::uint64_t scan_seed)
      : storage_(storage), id_(id), scan_seed_(scan_seed) {
    const std::error_code error = storage_.guarded([&] {
      Rows row = query("SELECT entries, bytes, state FROM partitions WHERE cluster = ? AND part = ?");
      if (row.next()) summary_ = {{row.number(0), row.number(1)}, row.bytes(2), first_expiry_ms()};
    });
    if (error) throw std::system_error(error, *storage_.failure_);
  }

  std::optional<dht::StorageReadResult> get(std::string_view key, dht::StorageReadHandler /*later*/) override {
    dht::StorageReadResult result;
    result.error = storage_.guarded([&] {
      Rows row = query(
          "SELECT value, version, copy_of, expiry FROM entries "
          "WHERE cluster = ? AND part = ? AND position = ? AND key = ?",
          position_of(key), key);
      if (row.next()) result.entry = entry_in(row);
    });
    return result;
  }

  std::optional<dht::StorageWriteResult> apply(std::span<const dht::StorageChange> changes, std::string_view state,
                                               dht::StorageWriteHandler /*later*/) override {
    const std::error_code error = storage_.write([&] {
      dht::StorageStatistics statistics = summary_.statistics;
      for (const dht::StorageChange& change : changes) {
        erase(change.key, statistics);
        if (change.kind == Kind::put) insert(change, statistics);
      }
      save({statistics, std::string(state), first_expiry_ms()});
    });
    return dht::StorageWriteResult{error};
  }

  std::optional<dht::StorageWriteResult> drop(dht::StorageWriteHandler /*later*/) override {
    const std::error_code error = storage_.write([&] {
      run("DELETE FROM entries WHERE cluster = ? AND part = ?");
      save({});
    });
    return dht::StorageWriteResult{error};
  }

  std::optional<dht::StorageWriteResult> sync(dht::SyncPurpose /*purpose*/,
                                              dht::StorageWriteHandler /*later*/) override {
    return dht::StorageWriteResult{storage_.commit()};
  }

  std::optional<dht::StorageScanResult> scan(dht::ScanCursor from, std::size_t max_bytes,
                                             dht::StorageScanHandler /*later*/) override {
    dht::ScanChunk chunk;
    const std::error_code error = storage_.guarded([&] {
      Rows rows = query(
          "SELECT value, version, copy_of, expiry, key, position FROM entries "
          "WHERE cluster = ? AND part = ? AND position >= ? ORDER BY position, key",
          flipped(from));
      for (std::size_t bytes = 0; rows.next();) {
        dht::ScannedEntry found = scanned_in(rows);
        // A cursor cannot point between keys that share a position, so they stay in one chunk.
        if (bytes >= max_bytes && !chunk.entries.empty() && found.at != chunk.entries.back().at) {
          chunk.next = found.at;
          break;
        }
        bytes += found.key.size() + found.entry.value.size();
        chunk.entries.push_back(std::move(found));
      }
    });
    return dht::StorageScanResult{error, std::move(chunk)};
  }

  std::optional<dht::StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                     dht::StorageScanHandler /*later*/) override {
    dht::ScanChunk chunk;
    const std::error_code error = storage_.guarded([&] {
      Rows rows = query(
          "SELECT x'', version, copy_of, expiry, key, position FROM entries "
          "WHERE cluster = ? AND part = ? AND expiry <= ? ORDER BY expiry",
          flipped(up_to_ms));
      while (chunk.entries.size() < most && rows.next())
        chunk.entries.push_back(scanned_in(rows));
    });
    return dht::StorageScanResult{error, std::move(chunk)};
  }

  std::uint64_t next_expiry_ms() const noexcept override { return summary_.next_expiry_ms; }
  dht::StorageStatistics statistics() const override { return summary_.statistics; }
  std::string state() const override { return summary_.state; }
  bool is_durable() const noexcept override { return true; }

 private:
  using Kind = dht::StorageChange::Kind;
  using Rows = SqliteDatabase::Rows;

  /// Stays in memory, because the node asks for it often.
  struct Summary {
    dht::StorageStatistics statistics{};
    std::string state{};
    std::uint64_t next_expiry_ms = kNeverExpires;
  };

  /// SQLite's integers are signed. With the top bit flipped they sort as unsigned numbers do.
  static std::uint64_t flipped(std::uint64_t number) { return number ^ (std::uint64_t{1} << 63U); }
  std::uint64_t position_of(std::string_view key) const { return flipped(dht::scan_position(scan_seed_, key)); }

  static dht::StoredEntry entry_in(const Rows& row) {
    return {.value = dht::Value(row.bytes(0)),
            .version = row.number(1),
            .copy_of = dht::ClusterId{row.number(2)},
            .expires_at_ms = row.is_null(3) ? 0 : flipped(row.number(3))};
  }
  static dht::ScannedEntry scanned_in(const Rows& row) {
    return {.key = row.bytes(4), .entry = entry_in(row), .at = flipped(row.number(5))};
  }

  /// The first two parameters of each statement are the cluster and the partition.
  Rows query(const char* sql, const auto&... arguments) {
    return storage_.database_.query(sql, id_.cluster.value, id_.partition, arguments...);
  }
  void run(const char* sql, const auto&... arguments) { query(sql, arguments...).next(); }

  void erase(std::string_view key, dht::StorageStatistics& statistics) {
    Rows old =
        query("SELECT rowid, length(value) FROM entries WHERE cluster = ? AND part = ? AND position = ? AND key = ?",
              position_of(key), key);
    if (!old.next()) return;
    statistics.entries -= 1;
    statistics.bytes -= key.size() + old.number(1);
    storage_.database_.run("DELETE FROM entries WHERE rowid = ?", old.number(0));
  }

  void insert(const dht::StorageChange& put, dht::StorageStatistics& statistics) {
    const auto expiry = put.expires_at_ms == 0 ? std::nullopt : std::optional(flipped(put.expires_at_ms));
    run("INSERT INTO entries VALUES (?, ?, ?, ?, ?, ?, ?, ?)", position_of(put.key), put.key, put.version,
        put.copy_of.value, expiry, put.value);
    statistics += {1, put.key.size() + put.value.size()};
  }

  std::uint64_t first_expiry_ms() {
    Rows row = query("SELECT min(expiry) FROM entries WHERE cluster = ? AND part = ? AND expiry IS NOT NULL");
    return row.next() && !row.is_null(0) ? flipped(row.number(0)) : kNeverExpires;
  }

  /// An empty partition has no row, so `stored` does not name it.
  void save(Summary summary) {
    if (summary.statistics.entries == 0 && summary.state.empty()) {
      run("DELETE FROM partitions WHERE cluster = ? AND part = ?");
    } else {
      run("REPLACE INTO partitions VALUES (?, ?, ?, ?, ?)", summary.statistics.entries, summary.statistics.bytes,
          summary.state);
    }
    summary_ = std::move(summary);
  }

  SqliteStorage& storage_;
  const dht::StoredPartitionId id_;
  const std::uint64_t scan_seed_;
  Summary summary_;
};

inline std::unique_ptr<dht::PartitionStorage> SqliteStorage::open(const dht::StoredPartitionId& id,
                                                                  const dht::PartitionOptions& options) {
  return std::make_unique<Partition>(*this, id, options.scan_seed);
}
