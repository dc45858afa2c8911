#include "paged_table.h"

#include <cstddef>

#include "file.h"

namespace dht_tool {

void PagedTable::print(TableRows rows) {
  constexpr std::size_t kColumnGap = 2;
  rows.insert(rows.begin(), titles_);
  const std::vector<std::string> lines = format_table(std::string(titles_.size(), '<'), std::move(rows));
  std::string text;
  for (std::size_t i = std::exchange(has_printed_titles_, true) ? 1 : 0; i < lines.size(); ++i)
    text.append(lines[i]) += '\n';
  write_standard_output(text);

  std::size_t begin = 0;
  for (std::string& title : titles_) {
    const std::size_t next = lines.front().find_first_not_of(' ', begin + title.size());
    if (next == std::string::npos) break;
    title.resize(next - begin - kColumnGap, ' ');
    begin = next;
  }
}

}  // namespace dht_tool
