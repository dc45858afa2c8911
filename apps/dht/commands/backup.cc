// The command `backup`.
#include <algorithm>
#include <filesystem>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "backup_directory.h"
#include "cluster_status.h"
#include "commands/commands.h"
#include "export_download.h"
#include "interrupt_notice.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// A failover in the middle of a backup makes it fail.
constexpr unsigned kBackupAttempts = 3;

struct NewBackup {
  std::filesystem::path path;
  std::string summary;
  FileReport report;
  std::size_t members = 0;
};

NewBackup write_backup(HttpClient& client, const Invocation& call, const ClusterStatus& status,
                       const BackupDirectory& directory) {
  const std::string cluster = status.json().at("cluster");
  if (fetch_cluster_id(client) != cluster) throw cluster_changed_error(call.server);
  const std::filesystem::path path = directory.new_path(cluster);
  ReplacingFile file(path);
  EntryFile received("the export from " + call.server.address);
  download_export(client, call, status, received, file, /*spool_directory=*/call.file);
  if (fetch_cluster_id(client) != cluster) throw cluster_changed_error(call.server);
  EntryFile stored(path, [](const JsonLine&) {});
  file.read_back([&stored](std::string_view piece) { stored.feed(piece); });
  stored.finish();
  if (!stored.report().is_verified)
    throw CommandError(ExitCode::bad_file, fmt::format("The disk has not kept all entries of {}.", path.string()));
  const std::string suffix = stored.report().damaged.empty() ? "" : kDamagedSuffix;
  file.add_suffix(suffix);
  file.commit();
  return {path.string() + suffix, stored.summary(), stored.report(), status.members().size()};
}

NewBackup make_backup(Invocation call, const BackupDirectory& directory) {
  if (call.allows_fewer_members) call.least_members = call.least_members / 2 + 1;
  HttpClient client(call.server);
  for (unsigned attempt = 1;; ++attempt) {
    bool has_begun = false;
    try {
      const ClusterStatus status = wait_until_served(client, call);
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

/// A cluster has a new id after a total loss or a recovery, so the backups of its former ids must count as its past.
/// But a cluster that has a backup after this cluster's first one only shares the directory.
void drop_concurrent_clusters(std::vector<BackupFile>& older, const BackupFile& newest) {
  std::set<std::string> concurrent;
  bool has_begun = false;
  for (auto one = older.rbegin(); one != older.rend(); ++one) {
    if (one->cluster == newest.cluster) {
      has_begun = true;
    } else if (has_begun) {
      concurrent.insert(one->cluster);
    }
  }
  std::erase_if(older, [&concurrent](const BackupFile& one) { return concurrent.contains(one.cluster); });
}

/// Returns the sentence for exit code 7, or an empty text.
std::string rotate(const Invocation& call, BackupDirectory& directory, const NewBackup& made) {
  std::vector<BackupFile> older = directory.list();
  const auto found = std::ranges::find(older, made.path, &BackupFile::path);
  if (found == older.end()) throw CommandError(ExitCode::bad_file, "It cannot be read any more.");
  const BackupFile backup = std::move(*found);
  older.erase(found);
  if (!older.empty() && !std::ranges::contains(older, backup.cluster, &BackupFile::cluster)) {
    print_notice(
        "The other backups in this directory are of another cluster, and stay. Check that --server is right. "
        "If you have restored them after a total loss, move them away.");
  }
  std::erase_if(older, [&](const BackupFile& one) { return one.scope != backup.scope; });
  // An empty backup between full ones comes from a node that has left the cluster.
  if (backup.entries != 0) drop_concurrent_clusters(older, backup);
  const auto largest = std::ranges::max_element(older, {}, &BackupFile::entries);
  const bool has_shrunk = !call.force && largest != older.end() && backup.is_much_smaller_than(*largest);
  if (!call.metrics_file.empty()) write_metrics(call, backup, has_shrunk);
  if (has_shrunk) {
    return fmt::format(
        "No old backup was deleted, because the new one has only {}, and {} has {}. If entries were lost, restore them "
        "with 'dht restore'. Otherwise {}.",
        counted(backup.entries, "entry", "entries"), largest->path.string(), largest->entries,
        largest->cluster == backup.cluster ? "add --force, or move the large backups away"
                                           : "check --server, and move the backups of that other cluster id away");
  }
  if (made.members < call.least_members) return {};
  std::erase_if(older, [&](const BackupFile& one) { return one.cluster != backup.cluster; });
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
  InterruptNotice notice(
      "The backup is not finished, and no old one was deleted. The next one removes a partial file.");
  BackupDirectory directory(call.file);
  directory.remove_partial_files();  // the new backup may need their room
  const NewBackup backup = make_backup(call, directory);
  notice.set(fmt::format("The backup {} is made. Old ones may not be deleted yet.", backup.path.string()));
  if (!call.quiet) print_notice(fmt::format("Backed up {} in {:.1f} s.", backup.summary, time.seconds()));
  if (backup.report.entries == 0) print_notice("Warning: the backup is empty.");
  if (!backup.report.damaged.empty()) {
    print_line(backup.path);
    throw_if_damaged(backup.report, "The file is kept, and no old backup was deleted.");
  }
  std::string shrinkage;
  try {
    print_line(backup.path);
    shrinkage = rotate(call, directory, backup);
  } catch (const CommandError& error) {
    throw CommandError(error.code(), fmt::format("The backup {} is made. {}", backup.path.string(), error.what()));
  }
  if (!shrinkage.empty()) throw CommandError(ExitCode::backup_shrank, shrinkage);
  if (backup.members >= call.least_members) return;
  throw CommandError(ExitCode::backup_degraded,
                     fmt::format("No old backup was deleted, because the cluster has only {} of {} members. Add the "
                                 "missing ones, or lower --members.",
                                 backup.members, call.least_members));
}

}  // namespace dht_tool
