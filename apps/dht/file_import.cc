#include "file_import.h"

#include <algorithm>
#include <deque>
#include <future>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/redis_database.h>

#include "cluster_status.h"
#include "import/entry_file.h"
#include "output.h"
#include "progress_bar.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// With several batches in flight, the cluster works while this process reads, and syncs of disks overlap.
constexpr std::size_t kBatchesInFlight = 8;
constexpr std::size_t kBatchEntries = 2048;
constexpr std::size_t kBatchBytes = 256 * 1024;

/// A version is a time in milliseconds, followed by a counter with this many bits.
constexpr unsigned kVersionCounterBits = 16;

/// Collects entries into batches, and writes each batch on another thread. The slices of a collection must keep
/// their order, so the calling thread writes them.
class ImportPipeline {
 public:
  ImportPipeline(const Invocation& call, const std::string& cluster) : slice_importer_(call, cluster) {
    while (importers_.size() < kBatchesInFlight)
      importers_.emplace_back(call, cluster);
  }

  /// With a database, the key is that of the database's clients. Without one, it is the key in the table.
  void add(JsonLine entry, std::optional<unsigned> database) {
    Batch& batch = open_batches_[database];
    batch.bytes += entry.key.size() + entry.value->size();
    batch.entries.push_back(std::move(entry));
    if (batch.entries.size() == kBatchEntries || batch.bytes >= kBatchBytes)
      begin_batch(std::exchange(batch, {}), database);
  }
  void add(const Slice& slice, std::optional<unsigned> database) { count(slice_importer_.write(slice, database)); }
  void finish() {
    for (auto& [database, batch] : open_batches_)
      begin_batch(std::exchange(batch, {}), database);
    while (!in_flight_.empty())
      wait_for_oldest();
  }
  const ImportCounts& counts() const noexcept { return counts_; }

 private:
  struct Batch {
    std::vector<JsonLine> entries{};
    std::size_t bytes = 0;
  };

  void begin_batch(Batch batch, std::optional<unsigned> database) {
    if (in_flight_.size() == kBatchesInFlight) wait_for_oldest();
    EntryImporter& importer = importers_[batches_++ % kBatchesInFlight];
    in_flight_.push_back(std::async(std::launch::async, [&importer, database, entries = std::move(batch.entries)] {
      return importer.write(entries, database);
    }));
  }
  void wait_for_oldest() {
    count(in_flight_.front().get());
    in_flight_.pop_front();
  }
  void count(const ImportCounts& batch) {
    write_standard_output(batch.changes);
    counts_.add(batch);
  }

  EntryImporter slice_importer_;
  std::deque<EntryImporter> importers_;
  std::deque<std::future<ImportCounts>>
      in_flight_;  ///< destroyed before `importers_`: this waits for the threads that use them
  std::map<std::optional<unsigned>, Batch> open_batches_;  ///< by database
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
  return !call.database || database.number() == call.database ? Selected::yes : Selected::in_other_database;
}

/// The notices are printed even with --quiet, because the user may rely on a check that was not made.
void print_report(const std::string& name, const FileReport& report) {
  if (!report.is_verified) print_notice(fmt::format("Read {} as {}. No checksum was checked.", name, report.format));
  std::ranges::for_each(report.notices, print_notice);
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

}  // namespace

CheckedFile check_file(const Invocation& call, File& file, File* copy) {
  constexpr std::uint64_t kMiB = 1024 * 1024;
  const std::uint64_t size = file.size_if_rewindable();
  std::map<Selected, std::uint64_t> counts;
  CheckedFile checked;
  const auto take = [&](const JsonLine& entry) {
    const Selected selected = selection_of(call, entry.key);
    ++counts[selected];
    if (selected != Selected::yes || !entry.value) return;
    if (entry.ttl_s) ++checked.expiring;
    checked.longest_key_bytes = std::max(checked.longest_key_bytes, entry.key.size());
    checked.largest_value_bytes = std::max(checked.largest_value_bytes, entry.value->size());
    checked.newest_version = std::max(checked.newest_version, entry.version);
  };
  EntryFile reader(file.name(), take, !call.no_checksum, call.reading, call.records);
  reader.set_slice_handler([&take](Slice slice) {
    slice.entry.value = "";  // a slice needs no higher limit of values
    if (slice.is_last) take(slice.entry);
  });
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
  if (const std::string& gap = reader.report().gap; !gap.empty() && !call.is_partial) {
    throw CommandError(ExitCode::bad_file,
                       fmt::format("Cannot use {}: {}. To import the entries that it has, run 'dht import' with "
                                   "--partial. Nothing was imported.",
                                   file.name(), gap));
  }
  print_report(file.name(), reader.report());
  for (const std::string& collection : reader.report().damaged)
    print_notice(fmt::format("Warning: the file lacks elements of {}.", collection));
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

ImportCounts write_entries(const Invocation& call, File& file, const CheckedFile& checked, InterruptNotice& notice) {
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
  if (!call.is_dry_run)
    notice.set(
        "Some entries may be written, and they stay. Repeat the command for the rest. Until then a collection above "
        "the limit of a value may be incomplete, and fails reads and backups.");
  ImportPipeline pipeline(call, cluster);
  // A token with a prefix reaches the other databases only by their numbers.
  const bool names_databases = call.database || checked.report.has_all_databases || !call.prefix.empty();
  // Adapts a selected entry to the cluster, and returns the database of its request.
  const auto adapt = [&](JsonLine& entry) -> std::optional<unsigned> {
    if (is_foreign) entry.version = capped_version(entry.version, checked.report.time_ms);
    if (!names_databases) return std::nullopt;
    const dht::RedisDatabase database = dht::RedisDatabase::of(entry.key);
    entry.key.erase(0, database.prefix_bytes());
    return database.number();
  };
  const auto take = [&](JsonLine entry) {
    if (selection_of(call, entry.key) != Selected::yes) return;
    const std::optional<unsigned> database = adapt(entry);
    pipeline.add(std::move(entry), database);
  };
  EntryFile reader(file.name(), take, !call.no_checksum, call.reading, call.records);
  reader.set_slice_handler([&](Slice slice) {
    if (selection_of(call, slice.entry.key) != Selected::yes) return;
    const std::optional<unsigned> database = adapt(slice.entry);
    pipeline.add(slice, database);
  });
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
  ImportCounts counts = pipeline.counts();
  counts.are_versions_comparable = !is_foreign && !checked.report.lacks_versions;
  return counts;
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
  if (counts.skipped > counts.different && !is_dry_run) {
    print_notice(
        fmt::format("The file's value is there for {} of them. If a node has failed meanwhile, this import may "
                    "have written these itself.",
                    counts.skipped - counts.different));
  }
  if (counts.different > 0) {
    print_notice(fmt::format(
        "{} from the file: {}{}", counted(counts.different, "key still differs", "keys still differ"),
        fmt::join(counts.first_different, ", "), counts.different > counts.first_different.size() ? ", ..." : ""));
  }
  if (counts.ended > 0)
    print_notice(fmt::format("Left out {}: ended since the export (see --restart-ttl).", counts.ended));
}

void throw_if_incomplete(const Invocation& call, const ImportCounts& counts) {
  if (counts.refused != 0) {
    throw CommandError(ExitCode::refused,
                       fmt::format("The cluster has refused {}. The first is {}",
                                   counted(counts.refused, "entry", "entries"), counts.first_refusal));
  }
  const bool is_undecided = call.rule == ImportRule::newer && !counts.are_versions_comparable;
  if (counts.different == 0 || (call.is_rule_chosen && !is_undecided)) return;
  throw CommandError(
      ExitCode::refused,
      fmt::format("{} another entry than the file, such as {}. These stay, and the other keys {} written. {}Choose "
                  "--if always to overwrite them, {}or --if absent to keep them.",
                  counted(counts.different, "key has", "keys have"), counts.first_different.front(),
                  call.is_dry_run ? "would be" : "are",
                  is_undecided ? "The file is no export of this cluster, so the versions do not prove that the "
                                 "cluster's entries are newer: they may be from an earlier import. "
                               : "",
                  counts.are_versions_comparable ? "--if newer to overwrite the older ones, " : ""));
}

}  // namespace dht_tool
