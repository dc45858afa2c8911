// CsvTable: the rules that all CSV files share: blank rows, lines above the title row, repeated title rows, escapes,
// and what may be a comment. One subclass reads the columns key and value, and one reads records.
//
// Thread rule: use an object from one thread at a time. Faults are thrown as in EntryFormat.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "import/csv_splitter.h"
#include "import/entry_format.h"

namespace dht_tool {

inline constexpr char kCsvSeparators[] = {',', ';', '\t'};

/// Returns a title in lower case, without blanks at its ends and without quotes.
std::string plain_title(std::string_view field);
bool is_blank_row(const CsvRow& row);
bool is_comment_row(const CsvRow& row);
/// pandas writes a series as two columns, and no title for the first.
bool is_title_row_of_series(const CsvRow& row);
/// True for a comment, and for a caption, which a spreadsheet fills up with empty fields.
bool is_caption_row(const CsvRow& row);
/// Compares the numbers of fields in two rows. R writes no title for its row names, and some programs end only the
/// entries, or only the titles, with a separator.
constexpr bool may_be_of_one_table(std::size_t fields, std::size_t other_fields) noexcept {
  return fields <= other_fields + 1 && other_fields <= fields + 1;
}
/// No --format turns such a row into an entry, because all rows below it might be misread.
[[noreturn]] void refuse_second_title_row(std::uint64_t line);
void require_utf8(std::string_view field, std::uint64_t line);
void require_utf8(const CsvRow& row, std::uint64_t line);

class CsvTable : public EntryFormat {
 public:
  void feed(std::string_view text) final;
  void finish() final;

 protected:
  CsvTable(EntrySink& sink, char separator, FileReading reading);

  /// Gets each row until it returns true for the title row.
  virtual bool take_titles(const CsvRow& row, std::uint64_t line) = 0;
  /// Gets each row below the title row.
  virtual void take_row(const CsvRow& row, std::uint64_t line) = 0;

  EntrySink& sink() const noexcept { return sink_; }
  char separator() const noexcept { return separator_; }
  /// True if this field of the present row is a database's NULL. Its text is then empty.
  bool is_null(std::size_t column) const noexcept { return column < nulls_.size() && nulls_[column]; }
  const CsvRow& titles() const noexcept { return titles_; }
  void trim_fields() noexcept { rows_.trim_fields(); }
  void require_all_columns(const CsvRow& row, std::uint64_t line) const;
  /// Refuses a row that may be `other_meaning`, such as "a row of sums". With --format, it only gives a notice.
  void doubt_entry(std::uint64_t line, std::string_view other_meaning, std::string_view advice);
  /// For a filled field that is not imported.
  void leave_out(std::size_t column, std::uint64_t line);

 private:
  /// True if --format has said that each row below the title row is an entry.
  bool is_format_chosen() const noexcept { return names_rows(reading_); }
  void take(const CsvRow& row);
  void take_above_entries(const CsvRow& row);
  bool is_repeated_title_row(const CsvRow& row) const;
  CsvRow decoded(const CsvRow& row);
  void note_other_readings(const CsvRow& row);
  void note_backslashes(std::string_view field);
  bool may_lack_titles() const noexcept { return entries_ > 0 && entries_with_separator_ == entries_; }
  bool may_have_escapes() const noexcept { return escape_line_ != 0 && !has_other_backslash_ && !are_titles_quoted_; }
  void refuse_other_readings() const;
  void report_other_readings();

  EntrySink& sink_;
  const char separator_;
  const FileReading reading_;
  CsvSplitter rows_;
  CsvRow titles_;
  std::uint64_t title_line_ = 0;
  bool are_titles_quoted_ = false;
  std::uint64_t comment_line_ = 0;    ///< the first entry that may be a comment, or zero
  std::uint64_t escape_line_ = 0;     ///< the first entry that may have an escape of COPY, or zero
  bool has_other_backslash_ = false;  ///< COPY cannot have written the file
  std::uint64_t entries_ = 0;
  std::uint64_t entries_with_separator_ = 0;  ///< counted only in a single column
  std::vector<bool> nulls_;                   ///< by column
  std::set<std::string> reported_meanings_;   ///< `doubt_entry` gives one notice for each
  /// For each number of fields, the first line above the title row that may be an entry.
  std::map<std::size_t, std::uint64_t> lines_by_width_;
};

}  // namespace dht_tool
