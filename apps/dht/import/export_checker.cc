#include "import/export_checker.h"

#include <iterator>

#include <dht/export_format.h>

#include "output.h"

namespace dht_tool {
namespace {

constexpr std::int64_t kNewestExportFormat = 2;
constexpr std::string_view kWayOn = "To import the entries that it has, run 'dht import' with --no-checksum";

void append_as_exported(std::string& out, simdjson::dom::element value) {
  if (value.is_string()) return dht::append_text(out, value.get_string().value_unsafe());
  if (!value.is_double()) return void(out.append(simdjson::minify(value)));
  fmt::format_to(std::back_inserter(out), "{:.3f}", value.get_double().value_unsafe());
  out.erase(out.find_last_not_of('0') + 1);
  if (out.ends_with('.')) out.pop_back();
}

/// True if an object has only strings, and its text has neither escapes nor blanks between them. Most entries do.
bool is_plain(simdjson::dom::object object, std::string_view text) noexcept {
  std::size_t bytes = 1;
  for (const auto [name, value] : object) {
    if (!value.is_string()) return false;
    bytes += name.size() + value.get_string_length().value_unsafe() + sizeof R"("":"")";
  }
  return bytes == text.size();
}

std::uint32_t with_line(std::uint32_t checksum, std::string_view text) noexcept {
  return dht::extend_export_checksum(dht::extend_export_checksum(checksum, text), "\n");
}

}  // namespace

ExportChecker::ExportChecker(FileReport& report, bool needs_checksum, simdjson::dom::object header,
                             std::string_view text)
    : report_(report), needs_checksum_(needs_checksum) {
  take_format_line(header, text);
  std::string_view prefix;
  const bool is_base64 = header["prefix"].get(prefix) != simdjson::SUCCESS;
  if (is_base64 && header["prefix64"].get(prefix) != simdjson::SUCCESS) prefix = {};
  if (!prefix.empty()) report_.prefix = fmt::format("\"{}\"{}", printable(prefix), is_base64 ? " in base64" : "");
  if (std::string_view cluster; header["cluster"].get(cluster) == simdjson::SUCCESS) report_.cluster = cluster;
  if (std::uint64_t time_ms = 0; header["time_ms"].get(time_ms) == simdjson::SUCCESS) report_.time_ms = time_ms;
  if (bool has_all = false; header["all_databases"].get(has_all) == simdjson::SUCCESS)
    report_.has_all_databases = has_all;
  if (header["salvage"].get(report_.is_salvage) == simdjson::SUCCESS && report_.is_salvage)
    report_.notices.insert("The file is partial: it has only what one damaged member could read (--salvage).");
  report_.format = "an export";
}

void ExportChecker::take_format_line(simdjson::dom::object line, std::string_view text) {
  if (line["dht_export"].get(format_) != simdjson::SUCCESS || format_ < 1) refuse_file("its header is damaged");
  if (format_ > kNewestExportFormat) refuse_file("it has the format {}, which needs a newer dht", format_);
  add_entry(line, text);
}

void ExportChecker::add_text(std::string_view text) { checksum_ = with_line(checksum_, text); }

void ExportChecker::add_entry(simdjson::dom::object entry, std::string_view text) {
  const bool were_equal = checksum_ == rewritten_checksum_;
  add_text(text);
  if (is_plain(entry, text)) {
    rewritten_checksum_ = were_equal ? checksum_ : with_line(rewritten_checksum_, text);
    return;
  }
  rewritten_ = "{";
  for (const auto [name, value] : entry) {
    dht::append_text(rewritten_.append(rewritten_.size() > 1 ? "," : ""), name);
    append_as_exported(rewritten_.append(":"), value);
  }
  rewritten_checksum_ = with_line(rewritten_checksum_, rewritten_.append("}"));
}

void ExportChecker::take_trailer(simdjson::dom::object trailer) {
  has_ended_ = true;
  std::uint64_t count = 0;
  std::string_view checksum;
  if (trailer["count"].get(count) != simdjson::SUCCESS || trailer["crc32c"].get(checksum) != simdjson::SUCCESS)
    refuse_file("its last line is damaged");
  const auto is_checksum = [checksum](std::uint32_t own) { return checksum == fmt::format("{:08x}", own); };
  const bool has_right_checksum = is_checksum(checksum_) || is_checksum(rewritten_checksum_);
  report_.is_verified = has_right_checksum && count == report_.entries;
  if (report_.is_verified) return;
  const std::string difference =
      fmt::format("it has {}, but its last line counts {}", counted(report_.entries, "entry", "entries"), count);
  const bool is_filtered = report_.entries < count && !has_right_checksum;
  if (is_filtered && needs_checksum_) report_.gap = difference;
  if (needs_checksum_ && !is_filtered) {
    refuse_file("{}. {}", count == report_.entries ? "its checksum is wrong, so it was changed or damaged" : difference,
                kWayOn);
  }
  report_.format = is_filtered ? "a filtered export (" + difference + ")" : "a changed export";
}

void ExportChecker::finish(bool is_cut) {
  if (has_ended_ && is_cut) refuse_file("more bytes follow the checksum");
  if (has_ended_) return;
  if (needs_checksum_) refuse_file("it is cut off after {}. {}", counted(report_.entries, "entry", "entries"), kWayOn);
  report_.format = "an export without its last line";
  if (is_cut) report_.notices.insert("The line that is cut off is not imported.");
}

}  // namespace dht_tool
