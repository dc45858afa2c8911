// The real storage under a seeded load, while a call of the file system fails or the power does.
//
// After each opening the storage has the contents of one moment since its last sync. If the disk has lost synced
// bytes, it may have those of an earlier moment, or report damage. A seed decides load and faults, but not the order
// of the storage's threads. --rand-seed=N chooses the first seed.
#include <array>
#include <atomic>
#include <cerrno>
#include <future>
#include <system_error>

#include "../../seeds.h"
#include "base/read_file.h"
#include "copy_source.h"
#include "simulation/trees/sound_trees.h"
#include "storage_load.h"

namespace dht::testing {
namespace {

/// Shows that the runs have reached what they are for.
struct CrashCoverage {
  std::atomic<std::uint64_t> ingestions = 0;
  std::atomic<std::uint64_t> patched_entries = 0;  ///< that an opening has found
  std::atomic<std::uint64_t> pages = 0;            ///< of trees that an opening has found
  std::atomic<std::uint64_t> failed_calls = 0;
  std::atomic<std::uint64_t> power_cuts = 0;
  std::atomic<std::uint64_t> survived_losses = 0;  ///< openings after a loss of synced bytes
  std::atomic<std::uint64_t> reported_losses = 0;
};

class CrashRun {
 public:
  CrashRun(std::uint64_t seed, CrashCoverage& coverage) : random_(seed), coverage_(coverage) {
    trial_.files().seed(seed);
    ingest_small_copies(trial_);
    trial_.tuning.partition_file_bytes >>= 2 * below(3);
    trial_.tuning.write_buffer_bytes <<= below(3);
    trial_.tuning.table_file_bytes = std::uint64_t{32} << (10 + below(3));
    trial_.tuning.check_space_each = std::chrono::milliseconds(1);
    trial_.tuning.reclaim = {.quiet_time = std::chrono::milliseconds(0), .min_bytes = 1000};
    trial_.options.sync_answers = below(4) != 0;
    trial_.options.cache_bytes = below(2) << 20U;
    trial_.options.read_threads = 1;
  }

  void run() {
    constexpr int kRounds = 6;
    for (int round = 0; round < kRounds && !has_reported_loss_; ++round) {
      CAPTURE(round);
      if (below(5) == 0) open_with_fault();
      if (open_and_check()) run_load();
    }
    if (!has_reported_loss_) open_and_check();
    coverage_.ingestions += trial_.files().links();
  }

 private:
  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }

  /// Most calls are writes of the log and reads, so most strikes aim at the rarer ones. Returns true for a power cut.
  bool aim_strike() {
    struct Target {
      const char* name_part;
      std::uint64_t calls;
      bool follows_link = false;
    };
    constexpr std::array<Target, 9> kTargets{{{"", 400},
                                              {".log", 60},
                                              {".sst", 60},
                                              {"incoming", 30},
                                              {"MANIFEST", 30},
                                              {".dbtmp", 6},
                                              {"", 20, true},
                                              {"MANIFEST", 4, true},
                                              {".log", 6, true}}};
    const Target target = kTargets.at(below(kTargets.size()));
    FaultFileSystem::Strike strike{.name_part = target.name_part,
                                   .calls_before = below(target.calls),
                                   .links_before = target.follows_link ? 1 + below(2) : 0,
                                   .spares_reads = below(3) != 0};
    const std::uint64_t kind = below(10);
    if (kind < 4) strike.error = rocksdb::IOStatus::IOError("injected", std::generic_category().message(EIO));
    if (kind == 4) strike.error = rocksdb::IOStatus::NoSpace("injected");
    if (kind == 4) strike.spares_reads = true;
    may_meet_read_error_ = may_meet_read_error_ || (!strike.error.ok() && !strike.spares_reads);
    trial_.files().strike(strike);
    return strike.error.ok();
  }

  void open_with_fault() {
    const bool cuts_power = aim_strike();
    trial_.try_open();
    end_process(cuts_power);
  }

  void run_load() {
    constexpr int kMostSteps = 150;
    const bool cuts_power = aim_strike();
    {
      StorageLoad load(trial_, model_, random_);
      for (int step = 0; step < kMostSteps && !trial_.files().is_frozen() && load.step(); ++step)
        note_sync_file();
    }
    end_process(cuts_power);
  }

  void note_sync_file() {
    std::string bytes = base::read_file(trial_.path() / "synced");
    if (sync_files_.empty() || sync_files_.back() != bytes) sync_files_.push_back(std::move(bytes));
  }

  void end_process(bool cuts_power) {
    if (trial_.files().has_struck()) ++(cuts_power ? coverage_.power_cuts : coverage_.failed_calls);
    // After a failed call the node closes its storage, and the power may fail later.
    const bool closes = !cuts_power && below(2) == 0;
    if (!closes) trial_.files().freeze();
    trial_.close();
    if (!closes) std::filesystem::remove(trial_.path() / "closed");
    if (!cuts_power && below(2) == 0) return trial_.files().resume();
    if (below(2) == 0 && trial_.files().lose_synced_bytes()) {
      has_lost_synced_bytes_ = true;
      model_.forget_syncs();
    }
    trial_.files().thaw(/*machine_crashed=*/true);
    // This file is never synced. The older it is, the less it helps.
    if (sync_files_.empty()) return;
    sync_files_.resize(1 + (below(3) == 0 ? below(sync_files_.size()) : 0));
    write_file(trial_.path() / "synced", below(8) == 0 ? "" : sync_files_.back());
  }

  /// Returns false if the storage reports damage.
  bool open_and_check() {
    // The operator's step after a read error that has passed.
    if (std::exchange(may_meet_read_error_, false)) std::filesystem::remove(trial_.path() / "damaged");
    const std::optional<Refusal> refusal = trial_.try_open();
    StorageModel::Summaries found;
    std::array<StorageModel::Entries, StorageModel::kPartitions> entries;
    bool is_read = !refusal;
    for (PartitionId id = 0; is_read && id < StorageModel::kPartitions; ++id)
      is_read = read_partition(id, found[id], entries[id]);
    const std::string damage = refusal ? refusal->sentence : trial_.storage().damage();
    if (!is_read || !damage.empty()) {
      INFO(damage);
      REQUIRE_MESSAGE((has_lost_synced_bytes_ || has_undercounted_part_),
                      "the disk has kept all synced bytes, but the storage is unusable");
      REQUIRE((refusal ? refusal->code == Errc::corrupt : !damage.empty()));
      ++coverage_.reported_losses;
      has_reported_loss_ = true;
      return false;
    }
    for (PartitionId id = 0; has_lost_synced_bytes_ && id < StorageModel::kPartitions; ++id)
      has_undercounted_part_ = has_undercounted_part_ || entries[id].size() > found[id].statistics.entries;
    INFO(model_.describe(found));
    REQUIRE_MESSAGE(model_.recover(found, std::move(entries)), "the storage has never had these contents");
    check_trees();
    if (std::exchange(has_lost_synced_bytes_, false)) ++coverage_.survived_losses;
    return true;
  }

  void check_trees() {
    for (PartitionId id = 0; id < StorageModel::kPartitions; ++id) {
      REQUIRE(simulation::fault_of_trees(model_.entries(id)).value_or("") == "");
      for (const auto& [key, entry] : model_.entries(id))
        coverage_.pages += key.starts_with(base::kPageKeyPrefix) ? 1 : 0;
    }
  }

  /// Asks RocksDB for the keys, because a partition hides them if its count is wrong.
  bool read_partition(PartitionId id, PartitionSummary& summary, StorageModel::Entries& entries) {
    const StoredPartitionId name{ClusterId{1}, id};
    const auto partition = trial_.partition(id);
    summary = {.state = partition->state(), .statistics = partition->statistics()};
    const StorageScanResult scanned = scan(*partition);
    for (const ScannedEntry& one : scanned.chunk.entries)
      entries[one.key] = one.entry;
    const auto take_entry = [&](std::string_view key, std::string_view value) {
      const rocks::EntryValueView entry = rocks::parse_entry_value(value).value();
      if (entry.patches != 0) ++coverage_.patched_entries;
      summary.entry_digest += PartitionSummary::digest_of(key.substr(rocks::kEntryPrefixBytes),
                                                          {Value(entry.value), entry.version, {}, entry.expires_at_ms});
      return true;
    };
    const auto take_expiry = [&](std::string_view key, std::string_view /*value*/) {
      const rocks::ExpiryKeyView expiry = rocks::parse_expiry_key(key).value();
      summary.expiry_digest += PartitionSummary::digest_of_expiry(expiry.key, expiry.expires_at_ms);
      return true;
    };
    return !scanned.error &&
           rocks::scan_range(trial_.rocks(), rocks::entries_from(name, 0), rocks::entries_end(name), take_entry).ok() &&
           rocks::scan_range(trial_.rocks(), rocks::expiries_from(name, 0), rocks::expiries_from(name, UINT64_MAX),
                             take_expiry)
               .ok();
  }

  std::mt19937_64 random_;
  CrashCoverage& coverage_;
  Trial trial_;
  StorageModel model_;
  std::vector<std::string> sync_files_;  ///< what the file `synced` has held
  bool may_meet_read_error_ = false;
  bool has_lost_synced_bytes_ = false;  ///< since the last check
  /// Such a loss has left a part of a copy with too low a count. A recount before its drop reports that loss late.
  bool has_undercounted_part_ = false;
  bool has_reported_loss_ = false;
};

void set_rocksdb_threads(int count) {
  rocksdb::Env::Default()->SetBackgroundThreads(count, rocksdb::Env::Priority::LOW);
  rocksdb::Env::Default()->SetBackgroundThreads(count, rocksdb::Env::Priority::HIGH);
}

/// RocksDB sleeps for a second after a failed flush or compaction, so many runs go on at once. That needs more of its
/// threads, which all databases of a process share. So these cases run in a process of their own.
void run_crashes(std::uint64_t runs) {
  constexpr int kParallelRuns = 20;
  set_rocksdb_threads(kParallelRuns);
  CrashCoverage coverage;
  std::atomic<std::uint64_t> next_seed = chosen_seed();
  const auto run_seeds = [&] {
    for (std::uint64_t seed = next_seed++; seed < chosen_seed() + runs; seed = next_seed++) {
      CAPTURE(seed);
      CrashRun(seed, coverage).run();
    }
  };
  std::array<std::future<void>, kParallelRuns> threads;
  for (std::future<void>& thread : threads)
    thread = std::async(std::launch::async, run_seeds);
  for (std::future<void>& thread : threads)
    thread.get();
  MESSAGE(fmt::format("{} ingestions, {} failed calls, {} power cuts; losses of synced bytes: {} survived, {} reported",
                      coverage.ingestions.load(), coverage.failed_calls.load(), coverage.power_cuts.load(),
                      coverage.survived_losses.load(), coverage.reported_losses.load()));
  CHECK(coverage.ingestions > 0);
  CHECK(coverage.patched_entries > 0);
  CHECK(coverage.pages > 0);
  CHECK(coverage.failed_calls > 0);
  CHECK(coverage.power_cuts > 0);
  CHECK(coverage.survived_losses + coverage.reported_losses > 0);
}

TEST_CASE("crash property: a short run" * doctest::skip()) { run_crashes(seeds(80)); }

TEST_CASE("crash property: enough runs to find a planted bug" * doctest::skip()) { run_crashes(seeds(600)); }

TEST_CASE("crash property: a long run" * doctest::skip()) { run_crashes(seeds(2000)); }

}  // namespace
}  // namespace dht::testing
