#include "import/csv_layout.h"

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
  CsvSplitter rows(separator, reading != FileReading::tsv);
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

}  // namespace

std::optional<CsvLayout> find_csv_layout(std::string_view beginning, FileReading reading, std::string_view key_field) {
  std::optional<CsvLayout> best;
  for (const char separator : kCsvSeparators) {
    if (reading == FileReading::tsv && separator != '\t') continue;
    for (CsvLayout& layout : candidate_layouts(beginning, separator, reading)) {
      const bool may_be_titles =
          key_field.empty() ? !is_caption_row(layout.titles) : find_key_field(layout.names(), key_field).has_value();
      if (may_be_titles && (!best || plausibility(layout) > plausibility(*best))) best = std::move(layout);
    }
  }
  return best;
}

}  // namespace dht_tool
