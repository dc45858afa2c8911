// The command `export`.
#include <filesystem>
#include <fstream>

#include <fmt/format.h>

#include "backup_directory.h"
#include "cluster_status.h"
#include "commands/commands.h"
#include "export_download.h"
#include "import/export_checker.h"
#include "interrupt_notice.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// Nodes that have lost their data are in another cluster, with few entries or none. Their
/// export must not replace the backup that is needed just then.
void protect_old_export(const std::string& path, const ClusterStatus& status, bool is_salvage) {
  std::error_code ignored;
  if (path == "-" || !std::filesystem::is_regular_file(path, ignored)) return;
  std::string begin(128, '\0');
  std::ifstream(path).read(begin.data(), std::ssize(begin));
  if (begin.find(kExportBegin) == std::string::npos) {
    if (std::filesystem::file_size(path, ignored) == 0) return;
    throw CommandError(ExitCode::refused,
                       fmt::format("{} exists, and is no export. Export into another file, or add --force.", path));
  }
  if (status.members().empty()) return;
  if (is_salvage) {
    throw CommandError(ExitCode::refused, fmt::format("{} is an export, and may have entries that cannot be read any "
                                                      "more. Salvage into another file, or add --force.",
                                                      path));
  }
  if (begin.find(status.json().at("cluster").dump()) != std::string::npos) return;
  throw CommandError(ExitCode::refused,
                     fmt::format("{} is an export of another cluster. \"{}\" may have lost its data. "
                                 "Export into another file, or add --force.",
                                 path, status.name()));
}

/// After a wrong flush, or with a prefix, the new export must not replace the only file that has the other entries.
void protect_larger_export(const std::string& path, std::uint64_t entries) {
  std::error_code ignored;
  if (path == "-" || !std::filesystem::is_regular_file(path, ignored)) return;
  const std::optional<BackupFile> old = read_ends(path);
  if (!old || old->entries == 0 || old->entries < 2 * entries) return;
  throw CommandError(ExitCode::refused,
                     fmt::format("{} has {}, and the new export only {}. Export into another file, or add --force.",
                                 path, counted(old->entries, "entry", "entries"), entries));
}

/// The old file may be the only one with all elements of a collection that is damaged now.
bool must_keep_old_export(const Invocation& call, const FileReport& report) {
  std::error_code ignored;
  return !call.force && !report.damaged.empty() && std::filesystem::is_regular_file(call.file, ignored) &&
         read_ends(call.file);
}

/// The operator removes the damaged member next, so a file from any other member would lose its entries.
void require_damage(const ClusterStatus& status) {
  if (status.is_damaged(status.name())) return;
  throw CommandError(
      ExitCode::refused,
      fmt::format("\"{}\" has no damaged file. Give the damaged member's own address as --server.", status.name()));
}

/// Returns where the entries are from.
std::string download(const Invocation& call, EntryFile& reader, ReplacingFile& file) {
  HttpClient client(call.server);
  const ClusterStatus status = ClusterStatus::fetch(client);
  if (call.is_salvage) require_damage(status);
  if (!call.force) protect_old_export(call.file, status, call.is_salvage);
  // Beside the file there is room for the entries, while $TMPDIR may be in memory.
  const std::filesystem::path partial = file.partial_path();
  download_export(client, call, status, reader, file,
                  partial.empty() ? "" : std::filesystem::absolute(partial).parent_path());
  if (!call.force) protect_larger_export(call.file, reader.report().entries);
  if (call.is_salvage) return fmt::format("\"{}\"", status.name());
  return "a cluster of " + counted(status.members().size(), "member", "members");
}

}  // namespace

void run_export(const Invocation& call) {
  const Stopwatch time;
  ReplacingFile file(call.file);
  InterruptNotice notice(
      file.partial_path().empty()
          ? "The export is incomplete."
          : fmt::format("The export is incomplete, and has replaced no file. You can delete {}.", file.partial_path()));
  EntryFile reader("the export from " + call.server.address);
  std::string source;
  try {
    source = download(call, reader, file);
  } catch (const CommandError& error) {
    throw CommandError(error.code(), fmt::format("{} The export has failed, and has replaced no file.", error.what()));
  }
  notice.set("The export is complete, but may not have replaced the file yet. Repeat the command.");
  if (!file.partial_path().empty() && must_keep_old_export(call, reader.report())) {
    ReplacingFile beside(call.file + kDamagedSuffix);
    file.read_back([&beside](std::string_view piece) { beside.write(piece); });
    beside.commit();
    throw_if_damaged(reader.report(), fmt::format("It is kept as {0}.damaged, and has not replaced {0}.", call.file));
  }
  file.commit();
  if (!call.quiet)
    print_notice(fmt::format("Exported {} from {} in {:.1f} s.", reader.summary(), source, time.seconds()));
  if (call.is_salvage)
    print_notice(
        "Warning: the file is partial, and no backup. It lacks the unreadable entries, and the partitions of other "
        "primaries.");
  throw_if_damaged(reader.report(), "The file is kept.");
}

}  // namespace dht_tool
