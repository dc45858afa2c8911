// The command `backup`.
#include <algorithm>
#include <filesystem>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "backup_directory.h"
#include "commands/commands.h"
#include "export_download.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// A failover in the middle of a backup makes it fail.
constexpr unsigned kBackupAttempts = 3;

struct NewBackup {
  std::filesystem::path path;
  std::string summary;
  bool is_consistent = false;
};

std::string why_no_backup(const ClusterStatus& status, std::size_t least_members) {
  if (!status.has_majority() || status.partitions("unserved") > 0) return status.why_not_healthy();
  if (status.members().size() >= least_members) return {};
  return fmt::format("The cluster of \"{}\" has {} of {} members.", status.name(), status.members().size(),
                     least_members);
}

NewBackup write_backup(HttpClient& client, Invocation call, const ClusterStatus& status,
                       const BackupDirectory& directory) {
  const std::string cluster = status.json().at("cluster");
  // A consistent export would raise the protocol, which ends the option of a downgrade.
  call.is_consistent = status.json().value("protocol", 2) >= 3;
  if (fetch_cluster_id(client) != cluster) throw cluster_changed_error(call.server);
  const std::filesystem::path path = directory.new_path(cluster);
  ReplacingFile file(path);
  EntryFile received("the export from " + call.server.address);
  download_export(client, call, status, received, file);
  if (fetch_cluster_id(client) != cluster) throw cluster_changed_error(call.server);
  EntryFile stored(path, [](const JsonLine&) {});
  file.read_back([&stored](std::string_view piece) { stored.feed(piece); });
  stored.finish();
  if (!stored.report().is_verified)
    throw CommandError(ExitCode::bad_file, fmt::format("The disk has not kept all entries of {}.", path.string()));
  file.commit();
  return {path, stored.summary(), call.is_consistent};
}

NewBackup make_backup(Invocation call, const BackupDirectory& directory) {
  call.server.timeout_s = call.server.timeout_s.value_or(kDefaultTimeoutS);
  HttpClient client(call.server);
  for (unsigned attempt = 1;; ++attempt) {
    bool has_begun = false;
    try {
      const ClusterStatus status = wait_for_status(
          client, call, [&call](const ClusterStatus& now) { return why_no_backup(now, call.least_members); });
      has_begun = true;
      return write_backup(client, call, status, directory);
    } catch (const CommandError& error) {
      if (!error.is_temporary() || !has_begun || attempt == kBackupAttempts)
        throw CommandError(error.code(), fmt::format("{} No backup was made, and none was deleted.", error.what()));
      if (!call.quiet) print_notice(fmt::format("{} Trying again.", error.what()));
    }
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

void write_metrics(const Invocation& call, const BackupFile& backup, bool has_shrunk) {
  std::string text;
  const auto gauge = [&](std::string_view name, std::string_view help, auto value) {
    text += fmt::format("# HELP {0} {1}\n# TYPE {0} gauge\n{0}{{backup={2}}} {3}\n", name, help,
                        Json(printable(std::filesystem::path(call.metrics_file).stem().string())).dump(), value);
  };
  gauge("dht_backup_timestamp_seconds", "When the last backup was complete.", wall_ms() / 1000);
  gauge("dht_backup_entries", "Entries in the last backup.", backup.entries);
  gauge("dht_backup_shrunk", "1 if the last backup has less than half the entries of an older one.", int{has_shrunk});
  ReplacingFile file(call.metrics_file);
  file.let_all_read();
  file.write(text);
  file.commit();
}

/// A backup from between a loss and its restore must not push out the ones from before the loss.
void move_dips_to_the_end(std::vector<BackupFile>& older, const BackupFile& newest) {
  std::set<std::filesystem::path> dips;
  std::uint64_t most_before = 0;
  for (auto one = older.rbegin(); one != older.rend(); ++one) {
    if (2 * one->entries < std::min(most_before, newest.entries)) dips.insert(one->path);
    most_before = std::max(most_before, one->entries);
  }
  std::stable_partition(older.begin(), older.end(),
                        [&dips](const BackupFile& one) { return !dips.contains(one.path); });
}

/// Returns the sentence for exit code 7, or an empty text.
std::string rotate(const Invocation& call, BackupDirectory& directory, const std::filesystem::path& new_path) {
  std::vector<BackupFile> older = directory.list();
  const auto found = std::ranges::find(older, new_path, &BackupFile::path);
  if (found == older.end()) throw CommandError(ExitCode::bad_file, "It cannot be read any more.");
  const BackupFile backup = std::move(*found);
  older.erase(found);
  const bool had_older = !older.empty();
  std::erase_if(older, [&](const BackupFile& one) { return one.cluster != backup.cluster; });
  if (had_older && older.empty())
    print_notice("The other backups in this directory are of another cluster, and stay. Check that --server is right.");
  std::erase_if(older, [&](const BackupFile& one) { return one.prefix != backup.prefix; });
  const auto largest = std::ranges::max_element(older, {}, &BackupFile::entries);
  const bool has_shrunk = !call.force && largest != older.end() && 2 * backup.entries < largest->entries;
  if (!call.metrics_file.empty()) write_metrics(call, backup, has_shrunk);
  if (has_shrunk) {
    return fmt::format(
        "No old backup was deleted, because the new one has only {}, and {} has {}. If entries were lost, restore them "
        "with 'dht import'. Otherwise add --force, or move the large backups away.",
        counted(backup.entries, "entry", "entries"), largest->path.string(), largest->entries);
  }
  move_dips_to_the_end(older, backup);
  for (; call.keep != 0 && older.size() >= call.keep; older.pop_back()) {
    directory.remove(older.back().path);
    if (!call.quiet) print_notice(fmt::format("Deleted {}.", older.back().path.string()));
  }
  return {};
}

}  // namespace

void run_backup(const Invocation& call) {
  const Stopwatch time;
  BackupDirectory directory(call.file);
  directory.remove_partial_files();  // the new backup may need their room
  const NewBackup backup = make_backup(call, directory);
  if (!call.quiet) print_notice(fmt::format("Backed up {} in {:.1f} s.", backup.summary, time.seconds()));
  if (!backup.is_consistent) {
    print_notice(
        "The backup is a plain export, whose keys are from different moments, because the cluster uses protocol "
        "version 2. For one instant, run 'dht raise-protocol' once.");
  }
  std::string shrinkage;
  try {
    print_line(backup.path);
    shrinkage = rotate(call, directory, backup.path);
  } catch (const CommandError& error) {
    throw CommandError(error.code(), fmt::format("The backup {} is made. {}", backup.path.string(), error.what()));
  }
  if (!shrinkage.empty()) throw CommandError(ExitCode::backup_shrank, shrinkage);
}

}  // namespace dht_tool
