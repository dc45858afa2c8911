// The command `import`. It reads the file twice: first to check all of it, then to write its entries.
#include <algorithm>
#include <deque>
#include <future>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/entry.h>
#include <dht/redis_database.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "entry_importer.h"
#include "file.h"
#include "import/entry_file.h"
#include "output.h"
#include "progress_bar.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// With several batches under way, the cluster works while this process reads, and syncs of disks overlap.
constexpr std::size_t kBatchesInFlight = 8;
constexpr std::size_t kBatchEntries = 2048;
constexpr std::size_t kBatchBytes = 256 * 1024;

/// A version is a time in milliseconds, followed by a counter with this many bits.
constexpr unsigned kVersionCounterBits = 16;

/// Collects entries into batches, and writes each batch on another thread.
class ImportPipeline {
 public:
  ImportPipeline(const Invocation& call, const std::string& cluster) {
    while (importers_.size() < kBatchesInFlight)
      importers_.emplace_back(call, cluster);
  }

  void add(JsonLine entry) {
    batch_bytes_ += entry.key.size() + entry.value->size();
    batch_.push_back(std::move(entry));
    if (batch_.size() == kBatchEntries || batch_bytes_ >= kBatchBytes) begin_batch();
  }
  void finish() {
    begin_batch();
    while (!in_flight_.empty())
      wait_for_oldest();
  }
  const ImportCounts& counts() const noexcept { return counts_; }

 private:
  void begin_batch() {
    if (in_flight_.size() == kBatchesInFlight) wait_for_oldest();
    EntryImporter& importer = importers_[batches_++ % kBatchesInFlight];
    in_flight_.push_back(std::async(std::launch::async,
                                    [&importer, batch = std::exchange(batch_, {})] { return importer.write(batch); }));
    batch_bytes_ = 0;
  }
  void wait_for_oldest() {
    const ImportCounts batch = in_flight_.front().get();
    write_standard_output(batch.changes);
    counts_.add(batch);
    in_flight_.pop_front();
  }

  std::deque<EntryImporter> importers_;
  std::deque<std::future<ImportCounts>>
      in_flight_;  ///< destroyed before `importers_`: this waits for the threads that use them
  std::vector<JsonLine> batch_;
  std::size_t batch_bytes_ = 0;
  std::size_t batches_ = 0;
  ImportCounts counts_;
};

enum class Selected : std::uint8_t { yes, no, in_other_database };

/// Applies --prefix and --db.
Selected selection_of(const Invocation& call, std::string_view key) {
  if (call.prefix.empty() && !call.database) return Selected::yes;
  if (!call.database && key.starts_with(call.prefix)) return Selected::yes;
  const dht::RedisDatabase database = dht::RedisDatabase::of(key);
  key.remove_prefix(database.prefix_bytes());
  if (!key.starts_with(call.prefix) || (!database.has_prefix() && dht::RedisDatabase::is_reserved(key)))
    return Selected::no;
  return database.number() == call.database ? Selected::yes : Selected::in_other_database;
}

/// What the first pass has found.
struct CheckedFile {
  FileReport report;
  std::string summary;
  std::uint64_t selected = 0;
  std::size_t longest_key_bytes = 0;  ///< of the selected entries, as are the next two
  std::size_t largest_value_bytes = 0;
  std::uint64_t newest_version = 0;
};

/// The notices are printed even with --quiet, because the user may rely on a check that was not made.
void print_report(const std::string& name, const FileReport& report) {
  if (!report.is_verified) print_notice(fmt::format("Read {} as {}. No checksum was checked.", name, report.format));
  std::ranges::for_each(report.notices, print_notice);
}

/// Reads the whole file, and also writes its bytes to `copy` unless this is null.
CheckedFile check_file(const Invocation& call, File& file, File* copy) {
  constexpr std::uint64_t kMiB = 1024 * 1024;
  const std::uint64_t size = file.size_if_rewindable();
  std::map<Selected, std::uint64_t> counts;
  CheckedFile checked;
  const auto take = [&](const JsonLine& entry) {
    const Selected selected = selection_of(call, entry.key);
    ++counts[selected];
    if (selected != Selected::yes || !entry.value) return;
    checked.longest_key_bytes = std::max(checked.longest_key_bytes, entry.key.size());
    checked.largest_value_bytes = std::max(checked.largest_value_bytes, entry.value->size());
    checked.newest_version = std::max(checked.newest_version, entry.version);
  };
  EntryFile reader(file.name(), take, !call.no_checksum, call.reading);
  try {
    ProgressBar bar("Checking", "MiB", call.quiet);
    file.read([&](std::string_view piece) {
      reader.feed(piece);
      if (copy != nullptr) copy->write(piece);
      bar.show(reader.bytes() / kMiB, size / kMiB);
    });
    reader.finish();
  } catch (const CommandError& error) {
    throw CommandError(error.code(), fmt::format("{} Nothing was imported.", error.what()));
  }
  print_report(file.name(), reader.report());
  if (const std::uint64_t others = counts[Selected::in_other_database]; others > 0 && !call.prefix.empty())
    print_notice(fmt::format("Left out {} with this prefix in other databases (see --db).",
                             counted(others, "entry", "entries")));
  if (counts[Selected::yes] == 0 && (call.database || !call.prefix.empty())) {
    throw CommandError(
        ExitCode::negative_answer,
        fmt::format("Nothing was imported: none of the file's {} fits --prefix and --db.", reader.summary()));
  }
  checked.report = reader.report();
  checked.summary = reader.summary();
  checked.selected = counts[Selected::yes];
  return checked;
}

void warn_of_future_versions(HttpClient& client, const CheckedFile& checked, bool is_foreign) {
  // The node tells whole seconds. A cluster's own versions jump a minute ahead when it may have lost writes.
  const std::int64_t tolerance_s = is_foreign ? 2 : 120;
  const std::int64_t now_s = client.send({.target = "/dht/peers"}).time_s.value_or(wall_ms() / 1000);
  const std::int64_t ahead_s = static_cast<std::int64_t>(checked.newest_version >> kVersionCounterBits) / 1000 - now_s;
  if (ahead_s <= tolerance_s) return;
  print_notice(
      fmt::format("Warning: the file's versions are up to {} s ahead of the cluster's clock. Imported entries get new "
                  "versions, so fencing tokens may fall. Reset the services that remember the highest token.",
                  ahead_s));
}

/// Versions stay in the future after a wrong clock was corrected. In another cluster they would beat later writes.
std::uint64_t capped_version(std::uint64_t version, std::optional<std::uint64_t> export_ms) {
  if (!export_ms || version >> kVersionCounterBits <= *export_ms) return version;
  return *export_ms << kVersionCounterBits;
}

ImportCounts write_entries(const Invocation& call, File& file, const CheckedFile& checked) {
  HttpClient client(call.server);
  const std::string cluster = fetch_cluster_id(client);
  const bool is_foreign = checked.report.cluster != cluster;
  if (checked.newest_version != 0) warn_of_future_versions(client, checked, is_foreign);
  constexpr std::uint64_t kUsualSkewMs = 2000;
  if (is_foreign && call.rule == ImportRule::newer && checked.report.time_ms &&
      checked.newest_version >> kVersionCounterBits > *checked.report.time_ms + kUsualSkewMs) {
    print_notice(
        "Some versions are later than the time of the export, and count as that time. If the exporting node's clock "
        "was behind, export from another node, or use --if always.");
  }
  ProgressBar bar("Importing", "entries", call.quiet || call.is_dry_run);
  ImportPipeline pipeline(call, cluster);
  const auto take = [&](JsonLine entry) {
    if (selection_of(call, entry.key) != Selected::yes) return;
    if (call.database) entry.key.erase(0, dht::RedisDatabase(*call.database).prefix_bytes());
    if (is_foreign) entry.version = capped_version(entry.version, checked.report.time_ms);
    pipeline.add(std::move(entry));
  };
  EntryFile reader(file.name(), take, !call.no_checksum, call.reading);
  try {
    file.rewind();
    file.read([&](std::string_view piece) {
      reader.feed(piece);
      bar.show(pipeline.counts().total(), checked.selected);
    });
    reader.finish();
    pipeline.finish();
  } catch (const CommandError& error) {
    if (call.is_dry_run) throw;
    throw CommandError(error.code(), fmt::format("The import is incomplete. Written entries stay, and the import can "
                                                 "be repeated. The last request has failed: {}",
                                                 error.what()));
  }
  return pipeline.counts();
}

void only_check(const Invocation& call, File& file) {
  const auto [report, summary, selected, longest_key_bytes, largest_value_bytes, newest_version] =
      check_file(call, file, nullptr);
  // Scripts check their backups in this way, and a lost line looks like a filter.
  if (report.is_filtered && !call.no_checksum) {
    throw CommandError(ExitCode::bad_file,
                       "The export is not complete. Nothing was imported, but an import would take its entries.");
  }
  if (longest_key_bytes > dht::kMaxKeyBytes || largest_value_bytes > dht::kMaxValueBytes) {
    throw CommandError(ExitCode::refused,
                       "No cluster takes a key over 64 KiB or a value over 64 MiB, and the file has one. Nothing was "
                       "imported, but an import would take the other entries.");
  }
  if (largest_value_bytes > dht::kDefaultMaxValueBytes && !(call.quiet && report.is_verified)) {
    print_notice(
        fmt::format("Warning: the largest value needs nodes with --max-value-bytes {} or more.", largest_value_bytes));
  }
  if (call.quiet) return;
  print_notice(fmt::format("The {}: {}. Nothing was imported.",
                           report.is_verified && !report.is_salvage ? "export is complete" : "file can be imported",
                           summary));
}

void print_counts(const ImportCounts& counts, bool is_dry_run, bool only_if_absent, double seconds) {
  const std::string total = counted(counts.total(), "entry", "entries");
  print_notice(is_dry_run
                   ? fmt::format("Nothing was changed. Of {}, the import would create {}, overwrite {}, and write "
                                 "{} again with the same value.",
                                 total, counts.created, counts.written - counts.created - counts.same, counts.same)
                   : fmt::format("Imported {} of {} in {:.1f} s.", counts.written, total, seconds));
  if (counts.skipped > 0) {
    print_notice(fmt::format("Left out {}: {} (--if always overwrites).", counts.skipped,
                             only_if_absent ? "the key exists" : "the cluster has the same or a later version"));
  }
  if (counts.ended > 0)
    print_notice(fmt::format("Left out {}: ended since the export (see --restart-ttl).", counts.ended));
}

}  // namespace

void run_import(const Invocation& call) {
  const Stopwatch time;
  File file = File::open(call.file);
  if (call.only_check) return only_check(call, file);
  const std::unique_ptr<File> copy(file.size_if_rewindable() > 0 ? nullptr : new File(File::temporary()));
  const CheckedFile checked = check_file(call, file, copy.get());
  const ImportCounts counts = write_entries(call, copy ? *copy : file, checked);
  if (!call.quiet)
    print_counts(counts, call.is_dry_run, call.rule == ImportRule::absent || checked.report.lacks_versions,
                 time.seconds());
  if (counts.refused == 0) return;
  throw CommandError(ExitCode::refused, fmt::format("The cluster has refused {}. The first is {}",
                                                    counted(counts.refused, "entry", "entries"), counts.first_refusal));
}

}  // namespace dht_tool
