#include "import/unknown_text.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/letter_case.h"
#include "base/shell_word.h"
#include "base/split.h"
#include "import/csv_layout.h"
#include "import/csv_table.h"
#include "import/export_checker.h"
#include "import/foreign_fields.h"
#include "import/json_fault.h"
#include "import/key_field.h"
#include "import/record_advice.h"
#include "output.h"

namespace dht_tool {
namespace {

using namespace std::string_view_literals;

struct ForeignFormat {
  std::size_t offset;
  std::string_view signature;
  std::string_view advice;
};
/// The files of an AOF belong together, and have commands that dhtd lacks.
constexpr std::string_view kRedisAdvice =
    "it is an RDB or AOF file of Redis. Start a redis-server on a copy of Redis' whole directory, with --appendonly "
    "yes if that has an AOF. It loads an RDB file only as dump.rdb. Then copy the keys with copy_from_redis.py (see "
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
constexpr std::string_view kDumpedCommands[] = {"SELECT", "DEL",   "SET",     "SETEX",   "SETNX",   "MSET",
                                                "HSET",   "HMSET", "SADD",    "ZADD",    "LPUSH",   "RPUSH",
                                                "EXPIRE", "MULTI", "RESTORE", "FLUSHDB", "FLUSHALL"};

/// Text may have a signature by chance, but no zero byte.
bool is_binary(std::string_view beginning) noexcept {
  if (beginning.starts_with(kExportBegin)) return false;
  return beginning.contains('\0') || beginning.starts_with("BZh");
}

std::string_view first_word(std::string_view text) noexcept { return text.substr(0, text.find_first_of(" \r\n")); }

bool is_dumped_command(std::string_view word) noexcept {
  return std::ranges::any_of(kDumpedCommands,
                             [word](std::string_view name) { return dht::base::equal_ignoring_case(word, name); });
}

/// A title such as "Set name" begins like a command. So a command with small letters needs another one below it.
bool has_redis_command_lines(std::string_view text) noexcept {
  if (std::ranges::contains(kDumpedCommands, first_word(text))) return true;
  const std::string_view rest = text.substr(std::min(text.find_first_of("\r\n"), text.size()));
  return is_dumped_command(first_word(text)) && is_dumped_command(first_word(dht::base::trim(rest, " \t\r\n")));
}

void refuse_redis_commands(std::string_view text, const RecordOptions& options) {
  if (text.starts_with('*') && text.substr(0, 10).contains("\n$"))
    refuse_file("it has commands of Redis. {}", kRedisDumpCure);
  if (!has_redis_command_lines(text)) return;
  refuse_file(
      "it has a command of Redis in each line. Send them to the port of any node:\n"
      "  redis-cli -p PORT <{}\n"
      "That prints an error for each command that dhtd lacks, such as RPUSH or RESTORE. Does the file have such "
      "commands? {}",
      options.file_argument == "-" ? "FILE" : dht::base::shell_word(options.file_argument), kRedisDumpCure);
}

/// True for a number, a date or a mail address.
bool looks_like_data(std::string_view field) noexcept {
  return field.contains('@') || (field.find_first_of("0123456789") < 2 && field.find_first_of("+-.0123456789") == 0);
}

/// Only a name such as "id" tells titles from an entry. Two columns may be a list of settings, with "id" as a key.
bool looks_like_titles(const CsvLayout& layout) {
  if (layout.titles.size() <= 2 || std::ranges::any_of(layout.titles, looks_like_data)) return false;
  return find_usual_key_field(layout.names()).has_value();
}

/// The layout has skipped captions, but an entry with an empty value looks the same.
std::string advise_title_row(const CsvLayout& layout) {
  if (layout.title_line == 1) return "put a title row above it";
  return "put a title row above the first entry, which may be in an earlier line";
}

[[noreturn]] void refuse_other_titles(const CsvLayout& layout, std::string_view beginning, FileReading reading,
                                      const RecordOptions& options) {
  require_utf8(layout.titles, layout.title_line);
  if (!options.key_field.empty()) {
    refuse_file("it has no column '{}'. The columns in line {} are {}. If that line is an entry, {}",
                printable(options.key_field), layout.title_line, list_field_names(layout.names()),
                advise_title_row(layout));
  }
  if (is_title_row_of_series(layout.titles)) {
    refuse_file(
        "line {} has no title for the first of its two columns, as in a series of pandas. For plain values, replace "
        "its titles by key and value. For records, give the column a title, and name it with --key-field",
        layout.title_line);
  }
  // A command with an entry's field as --key-field would succeed, and lose that entry.
  if (!looks_like_titles(layout)) {
    refuse_file(
        "line {} may be an entry or the title row: it has {}. If it is an entry, {}, with key and value for plain "
        "values. If it has the titles, name the unique column with --key-field, or rename two columns to key and "
        "value for plain values",
        layout.title_line, list_field_names(layout.names()), advise_title_row(layout));
  }
  refuse_file(
      "it is CSV. If line {} is an entry, {}. Otherwise it has the columns {}. {}. For plain values, rename two "
      "columns to key and value instead",
      layout.title_line, advise_title_row(layout), list_field_names(layout.names()),
      advise_key_field(layout.names(), beginning, reading, options));
}

}  // namespace

void refuse_foreign_format(std::string_view beginning) {
  for (const auto& [offset, signature, advice] : kForeignFormats) {
    const bool has_signature = offset < beginning.size() && beginning.substr(offset).starts_with(signature);
    if (has_signature && (offset == 0 || is_binary(beginning))) refuse_file("{}", advice);
  }
}

void refuse_unknown_text(std::string_view beginning, FileReading reading, const RecordOptions& options) {
  refuse_redis_commands(dht::base::trim(beginning, " \t\r\n"), options);
  const bool is_text = !is_binary(beginning);
  const std::optional<CsvLayout> layout = is_text ? guess_csv_layout(beginning, reading) : std::nullopt;
  const bool is_table = layout && layout->fitting_rows > 0;
  if (is_text && !is_table && has_text_above_json(beginning)) {
    refuse_file(
        "it is {}, and begins with a comment, a Markdown fence or other text. If it is meant as JSON, remove all text "
        "around the JSON. If it is CSV, add a title row",
        names_json(reading) ? "no JSON" : "not an export");
  }
  if (names_json(reading)) refuse_file("it is no JSON. Leave --format out");
  if (layout) refuse_other_titles(*layout, beginning, reading, options);
  if (names_tabs(reading)) refuse_file("it has no title row with tabs between the titles");
  if (!options.key_field.empty()) {
    refuse_file("it is neither JSON, nor CSV with the column '{}'. CSV needs commas, semicolons or tabs",
                printable(options.key_field));
  }
  refuse_file(
      "it is not an export, and neither JSON nor CSV. CSV needs a title row, and commas, semicolons or tabs between "
      "its columns. For a single column, give its title as --key-field");
}

}  // namespace dht_tool
