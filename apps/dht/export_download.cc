#include "export_download.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include <dht/export_format.h>

#include "http_client.h"
#include "json_line.h"
#include "line_splitter.h"
#include "progress_bar.h"

namespace dht_tool {
namespace {

// Turns the answer of `POST /dht/snapshot` into an export. It keeps the answer in a temporary file, and in memory only
// the keys that have changed meanwhile. All errors are thrown as CommandError.
// Thread rule: use an object from one thread at a time.
class SnapshotSpool {
 public:
  // `directory` is as for `File::temporary`.
  explicit SnapshotSpool(const std::string& directory) : file_(File::temporary(directory)) {}

  void feed(std::string_view piece);
  std::uint64_t listed() const noexcept { return listed_; }
  // Passes the export to `write`, in pieces: the last line of each key, unless that is an erase.
  void write_export(const std::function<void(std::string_view)>& write);

 private:
  void take(std::string_view line);
  // Returns the line of the export without its opening brace, or nothing if the export does not have this line.
  std::string_view exported_part(std::string_view line, std::uint64_t number);
  JsonLine parse(std::string_view line);

  File file_;
  LineSplitter lines_;
  JsonLineParser parser_;
  std::uint64_t spooled_ = 0;  ///< lines
  std::uint64_t listed_ = 0;
  std::unordered_map<std::string, std::uint64_t> last_change_;  ///< the number of the line, by key
  std::string header_;                                          ///< set by the last line
};

constexpr std::string_view kListedBegin = "{\"key";
constexpr std::string_view kChangedBegin = R"({"event":"put",)";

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

void download_snapshot(HttpClient& client, const Invocation& call, std::function<void(std::string_view)> take) try {
  client.send({.method = "POST", .target = "/dht/snapshot" + export_query(call), .take_body = std::move(take)});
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

}  // namespace dht_tool
