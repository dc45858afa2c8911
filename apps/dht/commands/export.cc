// The command `export`.
#include <filesystem>
#include <fstream>

#include <fmt/format.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "export_download.h"
#include "import/export_checker.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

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

/// Returns the number of members.
std::size_t download(const Invocation& call, EntryFile& reader, ReplacingFile& file) {
  HttpClient client(call.server);
  const ClusterStatus status = ClusterStatus::fetch(client);
  if (!call.force) protect_old_export(call.file, status);
  download_export(client, call, status, reader, file);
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
