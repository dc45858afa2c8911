#include "export_reader.h"

#include <algorithm>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "http_client.h"
#include "output.h"

namespace dht_tool {
namespace {

constexpr std::string_view kTrailerBegin = R"({"count":)";
constexpr std::string_view kErrorBegin = R"({"error":)";
constexpr int kExportFormat = 1;

/// Returns a field of a JSON object, or null.
Json json_field(std::string_view line, const char* name) {
  const Json object = parse_json(line);
  return object.contains(name) ? object.at(name) : Json();
}

}  // namespace

void ExportReader::feed(std::string_view piece) {
  if (bytes_ < kExportBegin.size() && !piece.starts_with(kExportBegin.substr(bytes_, piece.size())))
    refuse("it is not an export of dht. If it is compressed, unpack it first");
  bytes_ += piece.size();
  lines_.feed(piece, [this](std::string_view line) { take_line(line); });
  if (expected_ == Part::end && !lines_.rest().empty()) take_line(lines_.rest());
}

void ExportReader::finish() const {
  if (bytes_ == 0) refuse("it is empty");
  if (lines_.rest().starts_with(kTrailerBegin)) refuse("it is cut off in its last line, which must end with LF");
  if (expected_ != Part::end) refuse("it is cut off after " + counted(entries_, "entry", "entries"));
}

std::string ExportReader::summary() const {
  return fmt::format("{}{} ({})", counted(entries_, "entry", "entries"),
                     prefix_.empty() ? "" : " with the prefix " + prefix_, format_bytes(bytes_));
}

void ExportReader::take_line(std::string_view line) {
  if (expected_ == Part::end) refuse("more bytes follow the checksum");
  if (line.starts_with(kTrailerBegin)) return take_trailer(line);
  if (line.starts_with(kErrorBegin))
    refuse("the node could not finish it (" + json_field(line, "message").dump() + "). See 'dht status'");
  checksum_ = dht::extend_export_checksum(checksum_, line);
  expected_ == Part::header ? take_header(line) : take_entry(line);
}

void ExportReader::take_header(std::string_view line) {
  if (line.ends_with("\r\n")) refuse("its lines end with CR LF. Convert them back to LF");
  const Json format = json_field(line, "dht_export");
  if (!format.is_number()) refuse("line 1 is damaged");
  if (format != kExportFormat) refuse(fmt::format("it has the format {}, which needs a newer dht", format.dump()));
  const Json prefix = json_field(line, "prefix");
  if (prefix != "") prefix_ = prefix.is_string() ? prefix.dump() : json_field(line, "prefix64").dump() + " in base64";
  expected_ = Part::entries;
}

void ExportReader::take_entry(std::string_view line) {
  ++entries_;
  if (!handler_) return;
  std::optional<JsonLine> entry = parser_.parse(line);
  if (!entry || entry->key.empty() || !entry->value || entry->version == 0 ||
      entry->ttl_s.has_value() != entry->end_ms.has_value())
    refuse(fmt::format("line {} is damaged", entries_ + 1));
  handler_(*std::move(entry));
}

void ExportReader::take_trailer(std::string_view line) {
  const Json count = json_field(line, "count");
  if (!count.is_number()) refuse("its last line is damaged");
  if (count != entries_)
    refuse(fmt::format("it has {}, but its last line counts {}", counted(entries_, "entry", "entries"), count.dump()));
  if (json_field(line, "crc32c") != fmt::format("{:08x}", checksum_))
    refuse("its checksum is wrong, so it was changed or damaged");
  expected_ = Part::end;
}

void ExportReader::refuse(std::string_view reason) const {
  throw CommandError(ExitCode::bad_file, fmt::format("Cannot use {}: {}.", name_, reason));
}

}  // namespace dht_tool
