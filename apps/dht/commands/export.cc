// The command `export`.
#include <fmt/format.h>
#include <unistd.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "export_reader.h"
#include "file.h"
#include "output.h"
#include "progress_bar.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// Runs a check of the node's answer. A fault there is no fault of a file, and another export may succeed.
template <typename Check>
void check_answer(Check check) {
  try {
    check();
  } catch (const CommandError& error) {
    throw CommandError(ExitCode::unavailable, error.what());
  }
}

void download(const Invocation& call, ExportReader& reader, ReplacingFile& file) {
  HttpClient client(call.server);
  const std::uint64_t expected = call.prefix.empty() ? ClusterStatus::fetch(client).entries() : 0;
  ProgressBar bar("Exporting", "entries", call.quiet || (call.file == "-" && ::isatty(STDOUT_FILENO) == 1));
  const auto take = [&](std::string_view piece) {
    check_answer([&] { reader.feed(piece); });
    file.write(piece);
    bar.show(reader.entries(), expected);
  };
  client.send({.target = "/dht/export?prefix=" + percent_encode(call.prefix), .take_body = take});
  check_answer([&] { reader.finish(); });
}

}  // namespace

void run_export(const Invocation& call) {
  const Stopwatch time;
  ReplacingFile file(call.file);
  ExportReader reader("the export from " + call.server.address);
  try {
    download(call, reader, file);
  } catch (const CommandError& error) {
    throw CommandError(error.code(), fmt::format("{} The export has failed, and has replaced no file.", error.what()));
  }
  file.commit();
  if (!call.quiet) print_notice(fmt::format("Exported {} in {:.1f} s.", reader.summary(), time.seconds()));
}

}  // namespace dht_tool
