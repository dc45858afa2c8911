// Reads CSV with the columns key and value. A title row must name them: otherwise a title would be taken for an entry,
// or the first entry for a title.
#include <algorithm>
#include <optional>
#include <utility>

#include "import/csv_table.h"
#include "import/foreign_fields.h"

namespace dht_tool {
namespace {

std::optional<std::size_t> find_column(const CsvRow& titles, std::string_view name) {
  const auto is_named = [name](const std::string& title) { return plain_title(title) == name; };
  const auto found = std::ranges::find_if(titles, is_named);
  if (found == titles.end()) return std::nullopt;
  if (std::any_of(found + 1, titles.end(), is_named)) refuse_file("it has two columns '{}'", name);
  return static_cast<std::size_t>(found - titles.begin());
}

bool is_title_row(const CsvRow& row) { return find_column(row, "key") && find_column(row, "value"); }

/// True for 86.400, but not for 0.500 or 1.5ms.
bool may_group_thousands(std::string_view number) {
  return number.size() > 4 && number.front() != '0' && number[number.size() - 4] == '.' &&
         number.find_first_not_of("0123456789.") == std::string_view::npos;
}

class CsvFormat final : public CsvTable {
 public:
  CsvFormat(EntrySink& sink, char separator, FileReading reading) : CsvTable(sink, separator, reading) {}

 private:
  bool take_titles(const CsvRow& row, std::uint64_t /*line*/) override {
    if (!is_title_row(row)) return false;
    key_ = *find_column(row, "key");
    value_ = *find_column(row, "value");
    ttl_ = find_column(row, "ttl");
    // Who writes "key, value" means the blanks in the other rows as layout, too.
    if (row[key_].size() > 3 || row[value_].size() > 5) trim_fields();
    return true;
  }

  void take_row(const CsvRow& row, std::uint64_t line) override {
    const auto has = [&row](std::string_view title) { return std::ranges::contains(row, title, plain_title); };
    if (has("key") && has("value")) refuse_second_title_row(line);
    require_all_columns(row, line);
    require_utf8(row[key_], line);
    require_utf8(row[value_], line);
    ForeignFields others;
    for (std::size_t column = 0; column < row.size(); ++column) {
      if (column == key_ || column == value_ || column == ttl_ || row[column].empty()) continue;
      leave_out(column, line);
      others.add(plain_title(titles()[column]), row[column]);
    }
    JsonLine entry{.key = row[key_], .value = row[value_]};
    if (is_null(value_)) entry.value.reset();
    if (ttl_ && !plain_name(row[*ttl_]).empty()) {
      if (may_group_thousands(plain_name(row[*ttl_]))) doubt_point(line);
      entry.ttl_s = parse_ttl(row[*ttl_], line);
      others.add("ttl", row[*ttl_]);
    }
    others.check(entry, /*is_decoded=*/false, line, sink());
    sink().add(std::move(entry), line);
  }

  /// Spreadsheets use semicolons where a point separates thousands, commas where it does not, and tabs everywhere.
  void doubt_point(std::uint64_t line) const {
    if (separator() != ',')
      refuse_file("the point in the ttl of line {} may separate thousands. Write whole seconds, or 1500ms", line);
  }

  std::size_t key_ = 0;
  std::size_t value_ = 0;
  std::optional<std::size_t> ttl_;
};

/// Splits without regard to quotes, which is enough to recognize titles.
bool has_title_row(std::string_view text, char separator) {
  constexpr int kMostLinesAbove = 10;
  CsvRow row(1);
  int lines = 0;
  for (const char c : std::string(text) + '\n') {
    if (c == separator) {
      row.emplace_back();
    } else if (c != '\r' && c != '\n') {
      row.back().push_back(c);
    } else if (row != CsvRow(1)) {
      if (is_title_row(std::exchange(row, CsvRow(1)))) return true;
      if (++lines > kMostLinesAbove) break;
    }
  }
  return false;
}

}  // namespace

std::unique_ptr<EntryFormat> make_csv_format(EntrySink& sink, std::string_view beginning, FileReading reading) {
  for (const char separator : kCsvSeparators) {
    if (names_tabs(reading) && separator != '\t') continue;
    if (has_title_row(beginning, separator)) return std::make_unique<CsvFormat>(sink, separator, reading);
  }
  return nullptr;
}

}  // namespace dht_tool
