#include "import/entry_file.h"

#include <utility>

#include <fmt/format.h>

#include <dht/units.h>

#include "command_error.h"
#include "import/export_checker.h"
#include "import/unknown_text.h"
#include "output.h"

namespace dht_tool {
namespace {

/// Names the file in the faults that `read` finds.
template <typename Read>
void with_name(const std::string& name, Read read) try {
  read();
} catch (const std::invalid_argument& error) {
  throw CommandError(ExitCode::bad_file, fmt::format("Cannot use {}: {}.", name, error.what()));
}

}  // namespace

void EntryFile::feed(std::string_view piece) {
  bytes_ += piece.size();
  with_name(name_, [&] { take_text(decoder_.decode(piece), /*is_last=*/false); });
}

void EntryFile::finish() {
  with_name(name_, [this] {
    take_text(decoder_.finish(), /*is_last=*/true);
    format_->finish();
    sink_.finish();
  });
}

void EntryFile::take_text(std::string_view text, bool is_last) {
  if (format_) return format_->feed(text);
  // An export that fails early must show the node's error, which comes just before the connection breaks.
  const bool is_export = beginning_.append(text).starts_with(kExportBegin);
  if (beginning_.size() < kBeginningBytes && !is_last && !is_export) return;
  format_ = make_format(std::string_view(beginning_).substr(0, kBeginningBytes));
  format_->feed(std::exchange(beginning_, {}));
}

std::unique_ptr<EntryFormat> EntryFile::make_format(std::string_view beginning) {
  const std::size_t first = beginning.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos && beginning.size() < kBeginningBytes) refuse_file("it is empty");
  refuse_foreign_format(beginning);
  const bool has_records = !records_.key_field.empty();
  if (has_records) sink_.trust_values();
  if (reading_ != FileReading::by_look) sink_.choose_format();
  if (!has_records && begins_like_json(beginning)) {
    if (names_rows(reading_)) refuse_file("it begins like JSON. Leave --format out");
    return make_json_format(sink_, beginning, needs_checksum_, reading_, records_);
  }
  std::unique_ptr<EntryFormat> format =
      has_records ? make_records(sink_, beginning, reading_, records_) : make_csv_format(sink_, beginning, reading_);
  if (!format) refuse_unknown_text(beginning, reading_, records_);
  if (names_json(reading_) && reading_ != FileReading::entries) refuse_file("it is no JSON. Leave --format out");
  return format;
}

std::string EntryFile::summary() const {
  return fmt::format("{}{}{} ({})", counted(report().entries, "entry", "entries"),
                     report().prefix.empty() ? "" : " with the prefix " + report().prefix,
                     report().has_all_databases ? " in all databases" : "", dht::format_byte_size(bytes_));
}

}  // namespace dht_tool
