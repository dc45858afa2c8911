#include "import/csv_table.h"

#include <algorithm>
#include <functional>
#include <vector>

#include <fmt/ranges.h>

#include <dht/text.h>

#include "base/split.h"
#include "output.h"

namespace dht_tool {

std::string plain_title(std::string_view field) {
  constexpr std::size_t kLongestTitle = 256;
  std::string title(field.substr(0, kLongestTitle));
  std::erase(title, '"');  // the splitter keeps quotes that follow a blank
  return plain_name(title);
}

bool is_blank_row(const CsvRow& row) {
  return std::ranges::all_of(row, [](const std::string& field) { return dht::base::trim(field).empty(); });
}

bool is_caption_row(const CsvRow& row) {
  return row.front().starts_with("# ") || std::ssize(row) - std::ranges::count(row, "") < 2;
}

void require_utf8(std::string_view field, std::uint64_t line) {
  if (!dht::is_utf8(field)) refuse_file("line {} is not UTF-8. Save the file as CSV in UTF-8", line);
}

void require_utf8(const CsvRow& row, std::uint64_t line) {
  for (const std::string& field : row)
    require_utf8(field, line);
}

CsvTable::CsvTable(EntrySink& sink, char separator, FileReading reading)
    : sink_(sink),
      separator_(separator),
      is_format_chosen_(names_rows(reading)),
      rows_(separator, reading != FileReading::tsv) {
  sink.report.format = "CSV";
}

void CsvTable::feed(std::string_view text) { rows_.feed(text, std::bind_front(&CsvTable::take, this)); }

void CsvTable::finish() {
  rows_.finish(std::bind_front(&CsvTable::take, this));
  if (titles_.empty()) refuse_file("its title row is inside quotes");
  if (!is_format_chosen_) refuse_other_readings();
}

void CsvTable::require_all_columns(const CsvRow& row, std::uint64_t line) const {
  if (row.size() == titles_.size()) return;
  if (row.front().starts_with("```"))
    refuse_file("line {} is a Markdown fence. Remove all text around the table", line);
  refuse_file("line {} has {}, but the title row has {}{}", line, counted(row.size(), "field", "fields"),
              titles_.size(), row.size() > titles_.size() ? ". Put a field with the separator in quotes" : "");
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
  // In a single column, a key may well be the same word as the title.
  if (titles_.size() > 1 && std::ranges::equal(row, titles_, {}, plain_title, plain_title)) {
    sink_.report.notices.insert("A repeated title row is not imported.");
    return;
  }
  if (comment_line_ == 0 && row.front().starts_with('#') && !rows_.is_first_field_quoted())
    comment_line_ = rows_.line();
  take_row(row, rows_.line());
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
  if (const auto above = lines_by_width_.find(titles_.size()); above != lines_by_width_.end()) {
    doubts.push_back(fmt::format(
        "line {} is above the title row in line {}, but may be an entry. Move the title row to the top, or add "
        "--format csv to leave out the lines above it",
        above->second, title_line_));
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
  if (!doubts.empty()) refuse_file("{}", fmt::join(doubts, ". Also, "));
}

}  // namespace dht_tool
