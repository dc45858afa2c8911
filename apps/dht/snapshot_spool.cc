#include "snapshot_spool.h"

#include <optional>
#include <utility>

#include <dht/export_format.h>

#include "http_client.h"

namespace dht_tool {
namespace {

constexpr std::string_view kListedBegin = "{\"key";
constexpr std::string_view kChangedBegin = R"({"event":"put",)";

}  // namespace

void SnapshotSpool::feed(std::string_view piece) {
  lines_.feed(piece, [this](std::string_view line) { take(line); });
  file_.write(piece);
}

void SnapshotSpool::take(std::string_view line) {
  ++spooled_;
  if (line.starts_with(kListedBegin)) {
    ++listed_;
    return;
  }
  JsonLine event = parse(line);
  if (event.event == "put" || event.event == "erase") {
    last_change_[std::move(event.key)] = spooled_;
  } else if (event.event == "cut") {
    const Json cut = parse_json(line);
    const std::optional<std::string> prefix =
        cut.contains("prefix") ? cut.at("prefix").get<std::string>() : dht::decode_base64(cut.value("prefix64", ""));
    dht::append_export_header(header_, cut.value("cluster", ""), cut.at("time_ms"), prefix.value_or(""));
    if (cut.value("all_databases", false)) header_.insert(header_.rfind('}'), R"(,"all_databases":true)");
  } else if (event.event != "progress") {
    throw to_command_error(503, line);
  }
}

JsonLine SnapshotSpool::parse(std::string_view line) {
  std::optional<JsonLine> parsed = parser_.parse(line);
  if (!parsed) throw to_command_error(200, "");
  return *std::move(parsed);
}

std::string_view SnapshotSpool::exported_part(std::string_view line, std::uint64_t number) {
  const bool is_listed = line.starts_with(kListedBegin);
  if (!is_listed && !line.starts_with(kChangedBegin)) return {};
  const auto change = last_change_.empty() ? last_change_.end() : last_change_.find(parse(line).key);
  if (change != last_change_.end() && change->second > number) return {};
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
  std::uint64_t number = 0;
  std::uint64_t count = 0;
  LineSplitter lines;
  file_.rewind();
  file_.read([&](std::string_view piece) {
    lines.feed(piece, [&](std::string_view line) {
      const std::string_view part = exported_part(line, ++number);
      if (part.empty()) return;
      out.append("{").append(part);
      ++count;
    });
    flush();
  });
  dht::append_export_footer(out, count, checksum);
  write(out);
}

}  // namespace dht_tool
