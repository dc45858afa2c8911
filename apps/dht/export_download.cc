#include "export_download.h"

#include <functional>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "progress_bar.h"
#include "snapshot_spool.h"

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

std::string export_query(const Invocation& call) {
  return "?prefix=" + percent_encode(call.prefix) + (call.all_databases ? "&all_databases" : "") +
         (call.is_salvage ? "&salvage" : "");
}

void download_snapshot(HttpClient& client, const Invocation& call, std::function<void(std::string_view)> take) try {
  client.send({.method = "POST", .target = "/dht/snapshot" + export_query(call), .take_body = std::move(take)});
} catch (const CommandError& error) {
  // The request changes no entry.
  if (error.code() == ExitCode::outcome_unknown) throw CommandError(ExitCode::unavailable, error.what());
  throw;
}

}  // namespace

void download_export(HttpClient& client, const Invocation& call, const ClusterStatus& status, EntryFile& reader,
                     ReplacingFile& file, const std::string& spool_directory) try {
  const std::uint64_t expected = call.prefix.empty() && !call.is_salvage ? status.entries() : 0;
  ProgressBar bar("Exporting", "entries", call.quiet || (call.file == "-" && ::isatty(STDOUT_FILENO) == 1));
  const auto take = [&](std::string_view piece) {
    check_answer([&] { reader.feed(piece); });
    file.write(piece);
    bar.show(reader.report().entries, expected);
  };
  if (call.is_consistent) {
    SnapshotSpool spool(spool_directory);
    download_snapshot(client, call, [&](std::string_view piece) {
      spool.feed(piece);
      bar.show(spool.listed(), expected);
    });
    spool.write_export(take);
  } else {
    client.send({.target = "/dht/export" + export_query(call), .take_body = take});
  }
  check_answer([&] { reader.finish(); });
  if (!reader.report().is_verified) throw CommandError(ExitCode::unavailable, "The answer is no complete export.");
  if (call.is_salvage && !reader.report().is_salvage)
    throw CommandError(ExitCode::refused, "The node has ignored --salvage.");
} catch (const CommandError& error) {
  if (!call.all_databases || error.http_status() != 400) throw;
  throw CommandError(error.code(),
                     fmt::format("{} --all-databases needs dhtd 0.5.0 or later at --server.", error.what()));
}

}  // namespace dht_tool
