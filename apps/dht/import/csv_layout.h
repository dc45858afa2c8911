// CsvLayout: the separator and the title row of CSV with any titles, as the beginning of the file shows them.
//
// Thread rule: a plain value and a pure function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "import/csv_splitter.h"
#include "import/file_reading.h"

namespace dht_tool {

struct CsvLayout {
  char separator = ',';
  std::uint64_t title_line = 0;
  CsvRow titles{};
  bool has_padded_titles = false;  ///< as in "id, name". `titles` lacks these blanks
  std::size_t fitting_rows = 0;    ///< the first rows below the title row that have as many fields

  std::vector<std::string_view> names() const { return {titles.begin(), titles.end()}; }
};

/// The title row is the first row with `key_field`.
std::optional<CsvLayout> find_csv_layout(std::string_view beginning, FileReading reading, std::string_view key_field);

/// Returns the first row of what looks most like a table. That row may be an entry, so use it only for messages.
std::optional<CsvLayout> guess_csv_layout(std::string_view beginning, FileReading reading);

}  // namespace dht_tool
