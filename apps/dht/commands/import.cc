// The command `import`.
#include <fmt/format.h>

#include <dht/entry.h>

#include "commands/commands.h"
#include "file_import.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

void refuse_options_of_other_files(const Invocation& call) {
  if (call.records.key_field.empty()) return;
  const auto refuse = [](const char* reason) {
    throw CommandError(ExitCode::bad_usage, fmt::format("Nothing was imported: {}.", reason));
  };
  if (!call.prefix.empty())
    refuse("--prefix selects keys, and does not go with --key-field. To put a text before each key, use --key-prefix");
  if (call.database.value_or(0) != 0) refuse("--key-field stores the records in database 0. Leave --db out");
  if (names_json(call.reading))
    refuse("with --key-field, --format can only be csv, tsv or copy. JSON needs no --format");
}

void only_check(const Invocation& call, File& file) {
  const auto [report, summary, selected, longest_key_bytes, largest_value_bytes, newest_version, expiring] =
      check_file(call, file, nullptr);
  if (longest_key_bytes > dht::kMaxKeyBytes || largest_value_bytes > dht::kMaxValueBytes) {
    throw CommandError(ExitCode::refused,
                       "No cluster takes a key over 64 KiB or a value over 64 MiB, and the file has one. Nothing was "
                       "imported, but an import would take the other entries.");
  }
  if (largest_value_bytes > dht::kDefaultMaxValueBytes && !(call.quiet && report.is_verified)) {
    print_notice(
        fmt::format("Warning: the largest value needs nodes with --max-value-bytes {} or more.", largest_value_bytes));
  }
  if (call.quiet) return;
  print_notice(fmt::format("The {}: {}. Nothing was imported.",
                           report.is_verified && !report.is_salvage && report.damaged.empty() ? "export is complete"
                                                                                              : "file can be imported",
                           summary));
}

/// `copy` keeps the bytes of a file that cannot be read twice, and is null for any other file.
void check_and_import(const Invocation& call, File& file, File* copy, InterruptNotice& notice, const Stopwatch& time) {
  const CheckedFile checked = check_file(call, file, copy);
  const ImportCounts counts = write_entries(call, copy != nullptr ? *copy : file, checked, notice);
  if (!call.quiet)
    print_counts(counts, call.is_dry_run, call.rule == ImportRule::absent || checked.report.lacks_versions,
                 time.seconds());
  throw_if_incomplete(call, counts);
}

}  // namespace

void run_import(const Invocation& call) {
  refuse_options_of_other_files(call);
  const Stopwatch time;
  InterruptNotice notice("Nothing was imported.");
  File file = File::open(call.file);
  if (call.only_check) return only_check(call, file);
  if (file.size_if_rewindable() > 0) return check_and_import(call, file, nullptr, notice, time);
  File copy = File::temporary();
  check_and_import(call, file, &copy, notice, time);
}

}  // namespace dht_tool
