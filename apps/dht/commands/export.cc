// The command `export`.
#include <filesystem>
#include <fstream>

#include <fmt/format.h>
#include <unistd.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "file.h"
#include "import/entry_file.h"
#include "import/export_checker.h"
#include "output.h"
#include "progress_bar.h"
#include "snapshot_spool.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// Runs a check of the node's answer. A damaged answer counts as `unavailable`, not as `bad_file`.
template <typename Check>
void check_answer(Check check) {
  try {
    check();
  } catch (const CommandError& error) {
    throw CommandError(ExitCode::unavailable, error.what());
  }
}

/// A node that has left its cluster is in another cluster, with few entries or none. So are nodes that have lost their
/// data. Their export must not replace the backup that is needed just then.
void protect_old_export(const std::string& path, const ClusterStatus& status) {
  std::error_code ignored;
  if (path == "-" || status.members().empty() || !std::filesystem::is_regular_file(path, ignored)) return;
  std::string begin(128, '\0');
  std::ifstream(path).read(begin.data(), std::ssize(begin));
  if (begin.find(kExportBegin) == std::string::npos ||
      begin.find(status.json().at("cluster").dump()) != std::string::npos)
    return;
  throw CommandError(
      ExitCode::refused,
      fmt::format("{} is an export of another cluster. \"{}\" may have left that cluster or lost its data. "
                  "Export into another file, or add --force.",
                  path, status.name()));
}

void download_snapshot(HttpClient& client, const Invocation& call, std::function<void(std::string_view)> take) try {
  client.send({.method = "POST",
               .target = "/dht/snapshot?prefix=" + percent_encode(call.prefix),
               .take_body = std::move(take)});
} catch (const CommandError& error) {
  // The request changes no entry.
  if (error.code() == ExitCode::outcome_unknown) throw CommandError(ExitCode::unavailable, error.what());
  throw;
}

/// Returns the number of members.
std::size_t download(const Invocation& call, EntryFile& reader, ReplacingFile& file) {
  HttpClient client(call.server);
  const ClusterStatus status = ClusterStatus::fetch(client);
  if (!call.force) protect_old_export(call.file, status);
  const std::uint64_t expected = call.prefix.empty() ? status.entries() : 0;
  ProgressBar bar("Exporting", "entries", call.quiet || (call.file == "-" && ::isatty(STDOUT_FILENO) == 1));
  const auto take = [&](std::string_view piece) {
    check_answer([&] { reader.feed(piece); });
    file.write(piece);
    bar.show(reader.report().entries, expected);
  };
  if (call.is_consistent) {
    SnapshotSpool spool;
    download_snapshot(client, call, [&](std::string_view piece) {
      spool.feed(piece);
      bar.show(spool.listed(), expected);
    });
    spool.write_export(take);
  } else {
    client.send({.target = "/dht/export?prefix=" + percent_encode(call.prefix), .take_body = take});
  }
  check_answer([&] { reader.finish(); });
  if (!reader.report().is_verified) throw CommandError(ExitCode::unavailable, "The answer is no complete export.");
  return status.members().size();
}

}  // namespace

void run_export(const Invocation& call) {
  const Stopwatch time;
  ReplacingFile file(call.file);
  EntryFile reader("the export from " + call.server.address);
  std::size_t members = 0;
  try {
    members = download(call, reader, file);
  } catch (const CommandError& error) {
    throw CommandError(error.code(), fmt::format("{} The export has failed, and has replaced no file.", error.what()));
  }
  file.commit();
  if (!call.quiet)
    print_notice(fmt::format("Exported {} from a cluster of {} in {:.1f} s.", reader.summary(),
                             counted(members, "member", "members"), time.seconds()));
}

}  // namespace dht_tool
