// The command `restore`. It never asks a question: where a person must choose, it changes nothing and fails.
#include <algorithm>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "backup_directory.h"
#include "cluster_status.h"
#include "commands/commands.h"
#include "file_import.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// A file such as NEWEST.sha256 belongs to the newest backup.
bool has_newer_skipped_file(const BackupListing& listing) {
  if (listing.backups.empty()) return !listing.newest_skipped.empty();
  const std::string newest = listing.backups.front().path.string();
  return listing.newest_skipped.string().substr(0, newest.size()) > newest;
}

/// Returns an empty text if the newest backup is the obvious choice. The listing must have a file.
std::string_view why_not_newest(const BackupListing& listing) {
  if (has_newer_skipped_file(listing)) return "the newest backup is compressed, a link, or out of reach";
  if (listing.backups.empty() || (!listing.damaged.empty() && listing.damaged.front() > listing.backups.front().path))
    return "the newest backup is damaged or cannot be read";
  const BackupFile& newest = listing.backups.front();
  if (newest.entries == 0) return "the newest backup is empty";
  if (newest.is_dated_ahead()) return "the newest backup is dated in the future";
  for (const BackupFile& older : listing.backups) {
    if (older.cluster != newest.cluster) return "the directory has backups of several clusters";
    if (older.scope != newest.scope) return "the directory has backups of several prefixes or databases";
    if (newest.is_much_smaller_than(older)) return "the newest backup has less than half the entries of an older one";
  }
  return {};
}

void print_backups(const BackupListing& listing) {
  TableRows rows{{"FILE", "ENTRIES", "CONTENTS"}};
  for (const BackupFile& backup : listing.backups)
    rows.push_back({backup.path.string(), std::to_string(backup.entries), backup.scope});
  for (const std::filesystem::path& path : listing.damaged)
    rows.push_back({path.string(), "?", "damaged or unreadable"});
  if (has_newer_skipped_file(listing)) rows.push_back({listing.newest_skipped.string(), "?", "not read"});
  std::sort(rows.begin() + 1, rows.end(), std::greater<>());
  std::ranges::for_each(format_table("<><", std::move(rows)), print_notice);
}

std::string choose_backup(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_directory(path, ignored)) return path;
  const BackupListing listing = list_backups(path);
  if (listing.backups.empty() && listing.damaged.empty() && listing.newest_skipped.empty()) {
    throw CommandError(ExitCode::bad_file,
                       fmt::format("Nothing was restored: {} has no file named dht-backup-TIME-CLUSTER.jsonl. For a "
                                   "renamed file, run 'dht restore FILE'.",
                                   path));
  }
  const std::string_view reason = why_not_newest(listing);
  if (reason.empty()) return listing.backups.front().path.string();
  print_backups(listing);
  throw CommandError(
      ExitCode::refused,
      fmt::format("Nothing was restored, because {}. Choose one of the files above, and run 'dht restore FILE'.",
                  reason));
}

CheckedFile check_backup(const Invocation& call, File& file) {
  const auto unusable = [&file](std::string_view reason) {
    return CommandError(
        ExitCode::bad_file,
        fmt::format("Nothing was restored: {} {}. Choose another file, or use 'dht import'.", file.name(), reason));
  };
  if (file.size_if_rewindable() == 0) throw unusable("is empty, or no regular file");
  CheckedFile checked;
  try {
    checked = check_file(call, file, nullptr);
  } catch (const CommandError& error) {
    if (error.code() != ExitCode::bad_file) throw;
    print_notice(error.what());
  }
  if (!checked.report.is_verified || checked.report.is_salvage) throw unusable("is no complete backup");
  return checked;
}

void print_restore_plan(const Invocation& call, const CheckedFile& checked, const ClusterStatus& status) {
  const std::string cluster = status.json().at("cluster");
  print_notice(fmt::format("The backup {} has {}.", call.file, checked.summary));
  print_notice(fmt::format("{} {} into {} cluster ({}, {}).", call.is_dry_run ? "Would restore" : "Restoring",
                           counted(checked.selected, "entry", "entries"),
                           cluster == checked.report.cluster ? "the same" : "another", cluster,
                           counted(status.members().size(), "member", "members")));
  print_notice(fmt::format("Missing keys are created, {}, and no key is deleted.",
                           call.rule == ImportRule::absent  ? "existing keys keep their values"
                           : call.rule == ImportRule::newer ? "keys with an older version are overwritten"
                                                            : "existing keys are overwritten"));
  if (checked.expiring == 0) return;
  print_notice(fmt::format("{} a TTL. Deleted sessions and released locks return, {} they have expired.",
                           counted(checked.expiring, "entry has", "entries have"),
                           call.restart_ttl ? "even if" : "unless"));
}

/// The options of the import that restores the backup.
Invocation as_import(Invocation call) {
  call.file = choose_backup(call.file);
  call.lists_differences = true;
  return call;
}

}  // namespace

void run_restore(const Invocation& call) {
  const Stopwatch time;
  InterruptNotice notice("Nothing was restored.");
  const Invocation options = as_import(call);
  File file = File::open(options.file);
  const CheckedFile checked = check_backup(options, file);
  HttpClient client(call.server);
  const ClusterStatus status = wait_until_served(client, call);
  if (!call.quiet) print_restore_plan(options, checked, status);
  if (checked.report.lacks_databases())
    print_notice("The backup has only database 0, so no other database is restored.");
  if (call.database && call.prefix.empty() && checked.selected < checked.report.entries)
    print_notice("The other databases of the backup are left out (see --db).");
  const ImportCounts counts = write_entries(options, file, checked, notice);
  if (!call.quiet) print_counts(counts, call.is_dry_run, options.rule == ImportRule::absent, time.seconds());
  if (counts.refused != 0 && call.prefix.empty()) {
    print_notice(
        "A restore needs the role write. If your access token has a prefix, give it as --prefix, so that its keys are "
        "restored in all databases.");
  }
  throw_if_incomplete(options, counts);
}

}  // namespace dht_tool
