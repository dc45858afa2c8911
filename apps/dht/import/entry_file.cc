#include "import/entry_file.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <dht/units.h>

#include "command_error.h"
#include "import/export_checker.h"
#include "import/foreign_fields.h"
#include "import/json_fault.h"
#include "output.h"

namespace dht_tool {
namespace {

using namespace std::string_view_literals;

/// This much text is enough to tell the format of a file that is no JSON.
constexpr std::size_t kBeginningBytes = 4096;

struct ForeignFormat {
  std::size_t offset;
  std::string_view signature;
  std::string_view advice;
};
/// The files of an AOF belong together, and have commands that dhtd lacks.
constexpr std::string_view kRedisAdvice =
    "it is an RDB or AOF file of Redis. Start a redis-server on a copy of Redis' whole directory, with --appendonly "
    "yes "
    "if that has an AOF. It loads an RDB file only as dump.rdb. Then copy the keys with copy_from_redis.py (see "
    "redis.md)";
constexpr ForeignFormat kForeignFormats[] = {
    {0, "\x1f\x8b", "it is compressed with gzip. Unpack it: gunzip -c FILE | dht import -"},
    {0, "\x28\xb5\x2f\xfd", "it is compressed with zstd. Unpack it: zstd -dc FILE | dht import -"},
    {1, "7zXZ\0"sv, "it is compressed with xz. Unpack it: xz -dc FILE | dht import -"},
    {4, "1AY&SY", "it is compressed with bzip2. Unpack it: bzip2 -dc FILE | dht import -"},
    {0, "PK\3\4", "it is a ZIP archive or a spreadsheet. Unpack it, or save the sheet as CSV in UTF-8"},
    {257, "ustar", "it is a tar archive. Unpack it"},
    {0, "REDIS0", kRedisAdvice},
    {0, "VALKEY0", kRedisAdvice},
    {0, "*2\r\n$6\r\n", kRedisAdvice},
    {0, "#TS:", kRedisAdvice},
    {0, "file appendonly", kRedisAdvice},
    {16, "\xed\xda\x0c\xed",
     "it is a snapshot of etcd. Restore it, and run: etcdctl get --prefix '' -w json | dht import -"},
};
constexpr std::string_view kDumpedCommands[] = {"SELECT", "DEL",  "SET",   "HSET",   "HMSET",
                                                "SADD",   "ZADD", "RPUSH", "RESTORE"};

/// As dump tools write them, for redis-cli with or without --pipe.
bool begins_with_redis_command(std::string_view text) noexcept {
  if (text.starts_with('*') && text.substr(0, 10).find("\n$") != std::string_view::npos) return true;
  const std::string_view word = text.substr(0, text.find(' '));
  return std::ranges::count(kDumpedCommands, word) != 0;
}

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
  const std::string_view beginning = std::string_view(beginning_).substr(0, kBeginningBytes);
  const std::size_t first = beginning.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos && beginning.size() < kBeginningBytes) refuse_file("it is empty");
  const bool is_json = first == std::string_view::npos || beginning[first] == '{' || beginning[first] == '[';
  // Text may have a signature by chance, but no zero byte.
  const bool is_binary = !is_export && (beginning.find('\0') != std::string_view::npos || beginning.starts_with("BZh"));
  for (const auto& [offset, signature, advice] : kForeignFormats) {
    if ((offset == 0 || is_binary) && offset < beginning.size() && beginning.substr(offset).starts_with(signature))
      refuse_file("{}", advice);
  }
  const bool names_rows = reading_ == FileReading::csv || reading_ == FileReading::tsv;
  if (is_json && names_rows) refuse_file("it begins like JSON. Leave --format out");
  format_ = is_json ? make_json_format(sink_, needs_checksum_, reading_) : make_csv_format(sink_, beginning, reading_);
  if (!format_ && begins_with_redis_command(beginning.substr(first)))
    refuse_file("it has commands of Redis. {}", kRedisDumpCure);
  if (!format_ && !is_binary && has_text_above_json(beginning)) {
    refuse_file(
        "it is {}, and begins with a comment, a Markdown fence or other text. If it is meant as JSON, remove all text "
        "around the JSON. If it is CSV, add a title row",
        reading_ == FileReading::by_look || names_rows ? "not an export" : "no JSON");
  }
  const bool is_plain_csv = names_rows || (format_ && reading_ == FileReading::entries);
  if (!is_json && reading_ != FileReading::by_look && !is_plain_csv) refuse_file("it is no JSON. Leave --format out");
  if (reading_ != FileReading::by_look) sink_.choose_format();
  if (!format_ && reading_ == FileReading::tsv) refuse_file("it has no title row with key, a tab and value");
  if (!format_) {
    refuse_file(
        "it is not an export, and neither JSON nor CSV with a title row. If it is CSV with other titles, rename two of "
        "them to key and value. If it has no titles, put the line key,value at its top");
  }
  format_->feed(std::exchange(beginning_, {}));
}

std::string EntryFile::summary() const {
  return fmt::format("{}{}{} ({})", counted(report().entries, "entry", "entries"),
                     report().prefix.empty() ? "" : " with the prefix " + report().prefix,
                     report().has_all_databases ? " in all databases" : "", dht::format_byte_size(bytes_));
}

}  // namespace dht_tool
