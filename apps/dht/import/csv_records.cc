// Reads CSV with any columns, and makes an entry of each row. CSV has no types, so each field stays text.
#include <algorithm>
#include <utility>

#include <dht/export_format.h>

#include "base/letter_case.h"
#include "base/split.h"
#include "import/csv_layout.h"
#include "import/csv_table.h"
#include "import/key_field.h"
#include "model/collection.h"
#include "output.h"

namespace dht_tool {
namespace {

bool is_same_title(std::string_view field, std::string_view other) {
  return dht::base::equal_ignoring_case(dht::base::trim(field, " \t\""), dht::base::trim(other, " \t\""));
}

class CsvRecords final : public CsvTable {
 public:
  CsvRecords(EntrySink& sink, const CsvLayout& layout, FileReading reading, const RecordOptions& options)
      : CsvTable(sink, layout.separator, reading), options_(options), title_line_(layout.title_line) {
    if (!layout.has_padded_titles) return;
    trim_fields();
    sink.report.notices.insert("Blanks around the fields are not imported, because the titles have such blanks, too.");
  }

 private:
  bool take_titles(const CsvRow& row, std::uint64_t line) override {
    if (line != title_line_) return false;
    require_utf8(row, line);
    const std::vector<std::string_view> names(row.begin(), row.end());
    if (const auto repeated = find_repeated_name(names))
      refuse_file("line {} has two columns '{}'. Rename one of them", line, printable(*repeated));
    const std::optional<std::size_t> key = find_key_field(names, options_.key_field);
    if (!key) refuse_file("line {} has no column '{}'", line, printable(options_.key_field));
    key_ = *key;
    return true;
  }

  void take_row(const CsvRow& row, std::uint64_t line) override {
    if (has_all_titles(row)) refuse_second_title_row(line);
    if (key_ < row.size() && row[key_] == titles()[key_])
      doubt_entry(line, "the title row of another file", "Import one file at a time");
    if (may_be_decoration(row)) doubt_entry(line, "a rule or a count of an SQL client", "Remove it");
    require_all_columns(row, line);
    require_utf8(row, line);
    if (dht::base::trim(row[key_]).empty())
      refuse_file("line {} has an empty key in the column '{}'", line, printable(titles()[key_]));
    if (may_be_sums(row)) doubt_entry(line, "a row of sums", "Remove it");
    for (std::size_t column = 0; column < row.size(); ++column) {
      if (titles()[column].empty() && !row[column].empty()) leave_out(column, line);
    }
    sink().add({.key = options_.key_prefix + row[key_],
                .value = options_.form == RecordForm::hash ? to_hash(row) : to_json(row)},
               line);
  }

  /// True for the titles in any order and letter case. In a single column, a key may well be the title's word.
  bool has_all_titles(const CsvRow& row) const {
    return row.size() > 1 && std::ranges::is_permutation(row, titles(), is_same_title);
  }

  /// SQL clients write dashes below the titles, and a line such as "(2 rows)" at the end.
  static bool may_be_decoration(const CsvRow& row) {
    const auto is_rule = [](std::string_view field) {
      return field.size() > 1 && field.find_first_not_of("- ") == std::string_view::npos;
    };
    if (std::ranges::all_of(row, is_rule)) return true;
    const std::string_view first = row.front();
    const std::size_t after_count = first.find_first_not_of("(0123456789");
    return row.size() == 1 && first.starts_with('(') && first.ends_with(')') &&
           first.substr(after_count).starts_with(" row");
  }

  /// A spreadsheet's row of sums leaves the columns with text empty.
  bool may_be_sums(const CsvRow& row) const {
    return dht::base::equal_ignoring_case(row[key_], "total") && std::ranges::contains(row, "");
  }

  std::string to_json(const CsvRow& row) const {
    std::string json;
    for (std::size_t column = 0; column < row.size(); ++column) {
      if (titles()[column].empty()) continue;
      json.push_back(json.empty() ? '{' : ',');
      dht::append_text(json, titles()[column]);
      json.push_back(':');
      if (is_null(column)) {
        json += "null";
      } else {
        dht::append_text(json, row[column]);
      }
    }
    json.push_back('}');
    return json;
  }

  std::optional<std::string> to_hash(const CsvRow& row) const {
    dht::base::CollectionWriter hash(dht::ValueType::hash);
    for (std::size_t column = 0; column < row.size(); ++column) {
      if (titles()[column].empty()) continue;
      if (is_null(column)) {
        sink().ignore_null();
      } else {
        hash.add(titles()[column], row[column]);
      }
    }
    return std::move(hash).finish();
  }

  const RecordOptions& options_;
  const std::uint64_t title_line_;
  std::size_t key_ = 0;
};

}  // namespace

std::unique_ptr<EntryFormat> make_csv_records(EntrySink& sink, std::string_view beginning, FileReading reading,
                                              const RecordOptions& options) {
  const std::optional<CsvLayout> layout = find_csv_layout(beginning, reading, options.key_field);
  if (!layout) return nullptr;
  return std::make_unique<CsvRecords>(sink, *layout, reading, options);
}

}  // namespace dht_tool
