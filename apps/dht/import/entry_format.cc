#include "import/entry_format.h"

#include <algorithm>
#include <chrono>
#include <limits>

#include <dht/entry.h>
#include <dht/export_format.h>
#include <dht/text.h>
#include <dht/units.h>

#include "base/letter_case.h"
#include "base/split.h"
#include "output.h"

namespace dht_tool {
namespace {

void check_ttl(double ttl_s, std::uint64_t line) {
  constexpr double kLikeADateS = 1e9;
  if (ttl_s <= 0)
    refuse_file("line {} has a ttl that is not above 0. Leave it out for an entry that does not expire", line);
  if (ttl_s >= kLikeADateS) {
    refuse_file(
        "line {} has a ttl of more than 30 years. If it is a date, write the seconds that are left. Leave it out for "
        "an entry that does not expire",
        line);
  }
}

}  // namespace

std::unique_ptr<EntryFormat> make_records(EntrySink& sink, std::string_view beginning, FileReading reading,
                                          const RecordOptions& options) {
  // The first title of records may be "[id]".
  if (begins_like_json(beginning) && !names_rows(reading)) return make_json_records(sink, options);
  return make_csv_records(sink, beginning, reading, options);
}

bool begins_like_json(std::string_view beginning) noexcept {
  const std::size_t first = beginning.find_first_not_of(" \t\r\n");
  return first == std::string_view::npos || beginning[first] == '{' || beginning[first] == '[';
}

std::optional<double> parse_ttl(std::string_view text, std::uint64_t line) {
  const std::string plain = plain_name(text);
  if (plain == "-1" || plain == "-1.0") return std::nullopt;
  if (plain.starts_with('-')) return 0;
  if (const auto ttl = dht::parse_duration(text, std::chrono::seconds(1)))
    return std::chrono::duration<double>(*ttl).count();
  if (dht::parse_count(text)) return std::numeric_limits<double>::max();
  refuse_file("the ttl in line {} is no time such as 60, 1.5 or 2h", line);
}

void EntrySink::add(JsonLine entry, std::uint64_t line) {
  if (entry.key.empty()) refuse_file("line {} has an empty key", line);
  const auto shown_key = [&entry] { return printable(entry.key.substr(0, 100)); };
  if (!entry.value) refuse_file("line {} has no value for the key '{}', or null", line, shown_key());
  if (entry.ttl_s && !entry.end_ms && entry.version == 0) check_ttl(*entry.ttl_s, line);
  if (entry.version == 0) {
    report.lacks_versions = true;
    // Batches run side by side, so chance would decide which of two values stays.
    if (const auto first_line = keys_.add(entry.key, line)) {
      refuse_file("line {} has the key '{}' a second time{}. Remove one of the two, or give it another key", line,
                  shown_key(), *first_line == line ? "" : fmt::format(", after line {}", *first_line));
    }
  }
  are_values_base64_ = are_values_base64_ && entry.version == 0 && is_text(dht::decode_base64(*entry.value));
  has_padding_ = has_padding_ || entry.value->ends_with('=');
  value_bytes_ += entry.value->size();
  ++report.entries;
  if (handler_) handler_(std::move(entry));
}

void EntrySink::ignore(std::string_view name) {
  constexpr std::size_t kMostNotices = 10;
  if (report.notices.size() < kMostNotices)
    report.notices.insert(fmt::format("'{}' is not imported.", printable(name.substr(0, 100))));
}

void EntrySink::finish() const {
  constexpr std::size_t kBeyondChanceBytes = 16;
  if (is_format_chosen_ || !are_values_base64_ || (!has_padding_ && value_bytes_ < kBeyondChanceBytes)) return;
  refuse_file(
      "all its values look like base64. To store them as they are, add --format entries, or --format object for one "
      "JSON object. In JSON with 'key' and 'value', --format consul decodes the values, and --format etcd also the "
      "keys");
}

bool is_text(const std::optional<std::string>& bytes) {
  const auto is_control = [](unsigned char c) { return c < ' ' && c != '\t' && c != '\r' && c != '\n'; };
  return bytes && dht::is_utf8(*bytes) && std::ranges::none_of(*bytes, is_control);
}

std::string plain_name(std::string_view name) { return dht::base::to_lower(dht::base::trim(name)); }

}  // namespace dht_tool
