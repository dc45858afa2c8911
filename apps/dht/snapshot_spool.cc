#include "snapshot_spool.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include <dht/export_format.h>

#include "base/export_slices.h"
#include "http_client.h"
#include "import/export_checker.h"

namespace dht_tool {
namespace {

constexpr std::string_view kListedBegin = "{\"key";
constexpr std::string_view kChangedBegin = R"({"event":"put",)";
constexpr std::string_view kHeadBegin = R"({"event":"head",)";
constexpr std::size_t kExportPieceBytes = std::size_t{256} * 1024;

/// The result borrows from `entry`.
dht::base::Head head_of_line(const JsonLine& entry) {
  const std::optional<dht::base::Head> head = entry.value ? dht::base::decode_head(*entry.value) : std::nullopt;
  if (!head) throw CommandError(ExitCode::refused, "The node has a collection that needs a newer dht.");
  return *head;
}

}  // namespace

void SnapshotSpool::feed(std::string_view piece) {
  lines_.feed(piece, [this](std::string_view line) { take(line); });
  file_.write(piece);
}

void SnapshotSpool::take(std::string_view line) {
  ++spooled_;
  const std::uint64_t offset = std::exchange(spooled_bytes_, spooled_bytes_ + line.size());
  if (line.starts_with(kListedBegin)) {
    ++listed_;
    return;
  }
  JsonLine event = parse(line);
  if (line.starts_with(kPageLineBegin)) {
    trees_.add_page(std::move(event.key), line, offset);
  } else if (event.event == "head") {
    tree_bytes_[event.key] = head_of_line(event).flat_bytes;
    if (last_change_.insert_or_assign(std::move(event.key), spooled_).second) ++listed_;
  } else if (event.event == "put" || event.event == "erase") {
    tree_bytes_.erase(event.key);
    last_change_[std::move(event.key)] = spooled_;
  } else if (event.event == "cut") {
    take_cut(line);
  } else if (event.event != "progress") {
    throw to_command_error(503, line);
  }
}

void SnapshotSpool::take_cut(std::string_view line) {
  const Json cut = parse_json(line);
  const std::optional<std::string> prefix =
      cut.contains("prefix") ? cut.at("prefix").get<std::string>() : dht::decode_base64(cut.value("prefix64", ""));
  dht::append_export_header(header_, cut.value("cluster", ""), cut.at("time_ms"), prefix.value_or(""));
  if (cut.value("all_databases", false)) header_.insert(header_.rfind('}'), R"(,"all_databases":true)");
  most_unsliced_bytes_ = dht::base::most_unsliced_bytes(cut.value("max_value_bytes", dht::kDefaultMaxValueBytes));
  const auto needs_slices = [this](std::uint64_t bytes) { return bytes > most_unsliced_bytes_; };
  if (std::ranges::none_of(std::views::values(tree_bytes_), needs_slices)) return;
  header_.at(kExportBegin.size()) = '2';
  trees_.note_second_format();
}

bool SnapshotSpool::is_last_line(const std::string& key, std::uint64_t number) const {
  const auto change = last_change_.find(key);
  return change == last_change_.end() || change->second <= number;
}

JsonLine SnapshotSpool::parse(std::string_view line) {
  std::optional<JsonLine> parsed = parser_.parse(line);
  if (!parsed) throw to_command_error(200, "");
  return *std::move(parsed);
}

std::string_view SnapshotSpool::exported_part(std::string_view line, std::uint64_t number) {
  const bool is_listed = line.starts_with(kListedBegin);
  if (!is_listed && !line.starts_with(kChangedBegin)) return {};
  if (!last_change_.empty() && !is_last_line(parse(line).key, number)) return {};
  return line.substr(is_listed ? 1 : kChangedBegin.size());
}

void SnapshotSpool::write_export(const std::function<void(std::string_view)>& write) {
  if (header_.empty()) throw CommandError(ExitCode::unavailable, "The answer is no complete export.");
  std::string out = header_;
  std::uint32_t checksum = 0;
  const auto flush = [&] {
    checksum = dht::extend_export_checksum(checksum, out);
    write(out);
    out.clear();
  };
  const auto append = [&](std::string_view text) {
    if (out.append(text).size() >= kExportPieceBytes) flush();
  };
  std::uint64_t number = 0;
  std::uint64_t count = 0;
  LineSplitter lines;
  file_.rewind();
  file_.read([&](std::string_view piece) {
    lines.feed(piece, [&](std::string_view line) {
      ++number;
      if (line.starts_with(kHeadBegin)) {
        const JsonLine entry = parse(line);
        if (!is_last_line(entry.key, number)) return;
        trees_.write(entry, head_of_line(entry), most_unsliced_bytes_, append);
      } else {
        const std::string_view part = exported_part(line, number);
        if (part.empty()) return;
        out += '{';
        append(part);
      }
      ++count;
    });
  });
  flush();
  dht::append_export_footer(out, count, checksum);
  write(out);
}

}  // namespace dht_tool
