#include "export_download.h"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <unistd.h>

#include "http_client.h"
#include "output.h"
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
  return "?prefix=" + percent_encode(call.prefix) + "&all_databases" + (call.is_salvage ? "&salvage" : "");
}

constexpr std::string_view kPlainChoice = "For a file whose keys are from different moments, add --plain.";

void request_snapshot(HttpClient& client, const Invocation& call, const std::function<void(std::string_view)>& take) {
  const std::string target = "/dht/snapshot" + export_query(call);
  try {
    client.send({.method = "POST", .target = target + "&pages", .take_body = take});
  } catch (const CommandError& error) {
    // A node of release 0.8.0 has no pages, and refuses the parameter.
    if (error.http_status() != 400) throw;
    client.send({.method = "POST", .target = target, .take_body = take});
  }
}

void download_snapshot(HttpClient& client, const Invocation& call,
                       const std::function<void(std::string_view)>& take) try {
  request_snapshot(client, call, take);
} catch (const CommandError& error) {
  if (error.code() == ExitCode::bad_file || error.http_status() == 401) throw;
  // The request changes no entry.
  const ExitCode code = error.code() == ExitCode::outcome_unknown ? ExitCode::unavailable : error.code();
  const bool was_asked = error.http_status() != 0;
  throw CommandError(code, was_asked ? fmt::format("{} {}", error.what(), kPlainChoice) : error.what(),
                     error.http_status());
}

}  // namespace

void download_export(HttpClient& client, const Invocation& call, const ClusterStatus& status, EntryFile& reader,
                     ReplacingFile& file, const std::string& spool_directory) {
  const std::uint64_t expected = call.prefix.empty() && !call.is_salvage ? status.entries() : 0;
  ProgressBar bar("Exporting", "entries", call.quiet || (call.file == "-" && ::isatty(STDOUT_FILENO) == 1));
  const auto take = [&](std::string_view piece) {
    check_answer([&] { reader.feed(piece); });
    file.write(piece);
    bar.show(reader.report().entries, expected);
  };
  if (!call.is_plain && !call.is_salvage) {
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
}

void throw_if_damaged(const FileReport& report, std::string_view what_is_kept) {
  if (report.damaged.empty()) return;
  for (const std::string& collection : report.damaged)
    print_notice(fmt::format("The file lacks elements of {}.", collection));
  throw CommandError(ExitCode::refused,
                     fmt::format("The file is partial: it has only what could be read of {}. {} 'dht import' takes it "
                                 "with --partial. To get a complete file, import these keys again, or delete them.",
                                 counted(report.damaged.size(), "collection", "collections"), what_is_kept));
}

}  // namespace dht_tool
