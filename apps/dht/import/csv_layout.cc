#include "import/csv_layout.h"

#include <algorithm>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "import/csv_table.h"
#include "import/key_field.h"

namespace dht_tool {
namespace {

/// Returns a layout for each of the first rows, as if that row were the title row.
std::vector<CsvLayout> candidate_layouts(std::string_view beginning, char separator, FileReading reading) {
  constexpr std::size_t kMostRows = 30;
  std::vector<CsvLayout> layouts;
  CsvSplitter rows(separator, !names_tabs(reading));
  rows.trim_fields();
  const auto take = [&](const CsvRow& row) {
    if (layouts.size() == kMostRows || is_blank_row(row)) return;
    for (CsvLayout& above : layouts) {
      if (above.titles.size() == row.size()) ++above.fitting_rows;
    }
    layouts.push_back({.separator = separator,
                       .title_line = rows.line(),
                       .titles = row,
                       .has_padded_titles = rows.has_trimmed_blanks()});
  };
  try {
    rows.feed(beginning, take);
    rows.finish(take);
  } catch (const std::invalid_argument&) {
    // The rows before the fault count. If this separator is the right one, the reader of the file reports the fault.
  }
  return layouts;
}

/// With a wrong separator, each row is one field. So these rows all fit, but prove less than any wider table.
auto plausibility(const CsvLayout& layout) {
  return std::tuple(layout.titles.size() > 1, layout.fitting_rows, layout.titles.size());
}

/// An entry may have the key field's name in a cell, so an earlier row always wins. Only a comment that no row fits
/// comes last.
bool is_better_title_row(const CsvLayout& layout, const CsvLayout& other) {
  const auto place = [](const CsvLayout& row) {
    return std::pair(is_comment_row(row.titles) && row.fitting_rows == 0, row.title_line);
  };
  return place(layout) != place(other) ? place(layout) < place(other) : plausibility(layout) > plausibility(other);
}

}  // namespace

std::optional<CsvLayout> find_csv_layout(std::string_view beginning, FileReading reading, std::string_view key_field) {
  std::optional<CsvLayout> best;
  for (const char separator : kCsvSeparators) {
    if (names_tabs(reading) && separator != '\t') continue;
    for (CsvLayout& layout : candidate_layouts(beginning, separator, reading)) {
      if (find_key_field(layout.names(), key_field) && (!best || is_better_title_row(layout, *best)))
        best = std::move(layout);
    }
  }
  return best;
}

std::optional<CsvLayout> guess_csv_layout(std::string_view beginning, FileReading reading) {
  std::optional<CsvLayout> best;
  std::optional<CsvLayout> first_of_best_table;
  for (const char separator : kCsvSeparators) {
    if (names_tabs(reading) && separator != '\t') continue;
    std::vector<CsvLayout> layouts = candidate_layouts(beginning, separator, reading);
    std::erase_if(layouts, [](const CsvLayout& layout) { return is_caption_row(layout.titles); });
    for (const CsvLayout& layout : layouts) {
      if (best && plausibility(layout) <= plausibility(*best)) continue;
      best = layout;
      first_of_best_table = *std::ranges::find_if(layouts, [&layout](const CsvLayout& above) {
        return may_be_of_one_table(above.titles.size(), layout.titles.size());
      });
    }
  }
  return first_of_best_table;
}

}  // namespace dht_tool
