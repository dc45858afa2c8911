#include "import/csv_table.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/ranges.h>

#include <dht/text.h>

#include "base/split.h"
#include "import/copy_text.h"
#include "output.h"

namespace dht_tool {
namespace {

/// Returns a title without blanks at its ends and without quotes.
std::string bare_title(std::string_view field) {
  constexpr std::size_t kLongestTitle = 256;
  std::string title(field.substr(0, kLongestTitle));
  std::erase(title, '"');  // the splitter keeps quotes that follow a blank
  return std::string(dht::base::trim(title));
}

}  // namespace

std::string plain_title(std::string_view field) { return plain_name(bare_title(field)); }

bool is_blank_row(const CsvRow& row) {
  return std::ranges::all_of(row, [](const std::string& field) { return dht::base::trim(field).empty(); });
}

bool is_comment_row(const CsvRow& row) { return row.front().starts_with("# "); }

bool is_title_row_of_series(const CsvRow& row) { return row.size() == 2 && row.front().empty(); }

bool is_caption_row(const CsvRow& row) {
  if (is_title_row_of_series(row)) return false;
  return is_comment_row(row) || std::ssize(row) - std::ranges::count(row, "") < 2;
}

void refuse_second_title_row(std::uint64_t line) {
  refuse_file(
      "line {} may be the title row of another file. Import one file at a time. If the line is an entry, remove it, "
      "and import it as JSON",
      line);
}

void require_utf8(std::string_view field, std::uint64_t line) {
  if (!dht::is_utf8(field)) refuse_file("line {} is not UTF-8. Save the file as CSV in UTF-8", line);
}

void require_utf8(const CsvRow& row, std::uint64_t line) {
  for (const std::string& field : row)
    require_utf8(field, line);
}

CsvTable::CsvTable(EntrySink& sink, char separator, FileReading reading)
    : sink_(sink), separator_(separator), reading_(reading), rows_(separator, !names_tabs(reading)) {
  sink.report.format = reading == FileReading::copy ? "the text format of COPY" : "CSV";
}

void CsvTable::feed(std::string_view text) { rows_.feed(text, std::bind_front(&CsvTable::take, this)); }

void CsvTable::finish() {
  rows_.finish(std::bind_front(&CsvTable::take, this));
  if (titles_.empty()) refuse_file("its title row is inside quotes");
  if (!is_format_chosen()) refuse_other_readings();
  report_other_readings();
}

void CsvTable::require_all_columns(const CsvRow& row, std::uint64_t line) const {
  if (row.size() == titles_.size()) return;
  if (row.front().starts_with("```"))
    refuse_file("line {} is a Markdown fence. Remove all text around the table", line);
  std::string advice = row.size() > titles_.size() ? ". Put a field with the separator in quotes" : "";
  if (entries_ == 1 && row.size() == titles_.size() + 1) {
    if (row.back().empty()) advice += ". If each entry ends with a separator, end the title row with one, too";
    advice += ". If each entry begins with a row name, as in a file of R, give that column a title";
  }
  if (entries_ == 1) advice += fmt::format(". If line {} is a caption, remove it", title_line_);
  refuse_file("line {} has {}, but the title row has {}{}", line, counted(row.size(), "field", "fields"),
              titles_.size(), advice);
}

void CsvTable::doubt_entry(std::uint64_t line, std::string_view other_meaning, std::string_view advice) {
  if (!is_format_chosen())
    refuse_file("line {} may be {}. {}, or add --format csv to store the line", line, other_meaning, advice);
  const bool is_first = reported_meanings_.emplace(other_meaning).second;
  if (is_first)
    sink_.report.notices.insert(fmt::format("Line {} is read as an entry, but may be {}.", line, other_meaning));
}

void CsvTable::leave_out(std::size_t column, std::uint64_t line) {
  // pandas writes its index without a title. Any later such field may be the rest of a value.
  if (column > 0 && dht::base::trim(titles_[column]).empty())
    refuse_file("line {} has a field in a column without a title. Give the column one, or remove it", line);
  sink_.ignore(titles_[column].empty() ? "the first column" : titles_[column]);
}

void CsvTable::take(const CsvRow& row) {
  if (is_blank_row(row)) return;
  if (titles_.empty()) return take_above_entries(row);
  if (is_repeated_title_row(row)) {
    sink_.report.notices.insert("A repeated title row is not imported.");
    return;
  }
  ++entries_;
  note_other_readings(row);
  if (reading_ == FileReading::copy) return take_row(decoded(row), rows_.line());
  take_row(row, rows_.line());
}

/// In a single column, a key may well be the same word as the title. So may an entry that differs in its letter case.
bool CsvTable::is_repeated_title_row(const CsvRow& row) const {
  if (titles_.size() == 1) return false;
  const auto form = rows_.begins_file() ? plain_title : bare_title;
  return std::ranges::equal(row, titles_, {}, form, form);
}

CsvRow CsvTable::decoded(const CsvRow& row) {
  CsvRow texts;
  nulls_.clear();
  for (const std::string& field : row) {
    std::optional<std::string> text = decode_copy_field(field);
    if (!text) {
      refuse_file("line {} has a backslash that is no escape of COPY. To keep all backslashes, use --format tsv",
                  rows_.line());
    }
    texts.push_back(*std::move(text));
    nulls_.push_back(field == kCopyNull);
  }
  return texts;
}

void CsvTable::note_other_readings(const CsvRow& row) {
  const bool is_plain = !rows_.is_first_field_quoted();
  if (comment_line_ == 0 && is_plain && row.front().starts_with('#')) comment_line_ = rows_.line();
  if (titles_.size() == 1 && is_plain && row.front().find_first_of(",;\t") != std::string::npos)
    ++entries_with_separator_;
  if (reading_ == FileReading::copy) return;
  for (const std::string& field : row)
    note_backslashes(field);
}

void CsvTable::note_backslashes(std::string_view field) {
  if (separator_ != '\t' && titles_.size() > 1) {
    if (field == kCopyNull) sink_.report.notices.insert("The field \\N is stored as this text, and not as null.");
    return;
  }
  if (has_other_backslash_ || !field.contains('\\')) return;
  has_other_backslash_ = !decode_copy_field(field);
  if (escape_line_ == 0) escape_line_ = rows_.line();
}

void CsvTable::take_above_entries(const CsvRow& row) {
  if (take_titles(row, rows_.line())) {
    are_titles_quoted_ = rows_.oddly_quoted_line() == rows_.line() || rows_.is_first_field_quoted();
    titles_ = row;
    title_line_ = rows_.line();
    return;
  }
  // Excel's "sep=;" has no content.
  if (row.front().starts_with("sep=")) return;
  sink_.report.notices.insert("The lines above the title row are not imported.");
  if (!is_caption_row(row)) lines_by_width_.emplace(row.size(), rows_.line());
}

/// Names all doubts at once, because one --format decides them all.
void CsvTable::refuse_other_readings() const {
  std::vector<std::string> doubts;
  const auto above = lines_by_width_.lower_bound(titles_.size() - 1);
  if (above != lines_by_width_.end() && may_be_of_one_table(above->first, titles_.size())) {
    doubts.push_back(fmt::format(
        "line {0} is above the title row in line {1}, but may be an entry or the real title row. Move the title row to "
        "the top, or add --format csv to leave out the lines above line {1}",
        above->second, title_line_));
  }
  if (may_lack_titles()) {
    doubts.push_back(fmt::format(
        "line {0} has one title, but each line below it has a comma, semicolon or tab. Give each column a title, or "
        "remove line {0} if it is a caption. To store each line as one field, add --format csv",
        title_line_));
  }
  if (comment_line_ != 0) {
    doubts.push_back(fmt::format(
        "line {} begins with #, and may be a comment or an entry. Remove the comments, or add --format csv to store "
        "such lines",
        comment_line_));
  }
  if (separator_ == '\t' && !are_titles_quoted_ && rows_.oddly_quoted_line() != 0) {
    doubts.push_back(
        fmt::format("line {} has quotes that may belong to the text. --format tsv keeps them, and --format csv "
                    "removes them",
                    rows_.oddly_quoted_line()));
  }
  if (may_have_escapes()) {
    doubts.push_back(
        fmt::format("line {} has a backslash that may be an escape of PostgreSQL's COPY or of mysql --batch. --format "
                    "copy decodes such escapes, and --format tsv or csv keeps the backslashes",
                    escape_line_));
  }
  if (!doubts.empty()) refuse_file("{}", fmt::join(doubts, ". Also, "));
}

/// The user may have chosen the format because of another doubt.
void CsvTable::report_other_readings() {
  std::set<std::string>& notices = sink_.report.notices;
  if (may_lack_titles())
    notices.insert(fmt::format("Each line is read as one field, because line {} has one title.", title_line_));
  if (comment_line_ != 0)
    notices.insert(fmt::format("Line {} is read as an entry, but may be a comment.", comment_line_));
  if (may_have_escapes()) {
    notices.insert(fmt::format("Backslashes are stored as they are, as in line {}. --format copy would decode them.",
                               escape_line_));
  }
}

}  // namespace dht_tool
