#include "output.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/text.h>

#include "file.h"

namespace dht_tool {

void print_line(std::string line) { write_standard_output(dht::escape_controls_as_json(line.append("\n"))); }

void print_notice(std::string_view line) { std::fputs((dht::escape_controls_as_json(line) + "\n").c_str(), stderr); }

std::vector<std::string> format_table(std::string_view alignment, TableRows rows) {
  constexpr std::size_t kWidestColumn = 80;
  std::vector<std::string> lines;
  std::vector<std::size_t> widths(alignment.size());
  for (auto& row : rows) {
    for (std::size_t i = 0; i < widths.size(); ++i) {
      row.at(i) = dht::escape_controls_as_json(row.at(i));
      // One long cell must not widen all rows.
      widths[i] = std::max(widths[i], std::min(row[i].size(), kWidestColumn));
    }
  }
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i < widths.size(); ++i)
      line +=
          alignment[i] == '<' ? fmt::format("{:<{}}  ", row[i], widths[i]) : fmt::format("{:>{}}  ", row[i], widths[i]);
    lines.push_back(line.erase(line.find_last_not_of(' ') + 1));
  }
  return lines;
}

void print_table(std::string_view alignment, TableRows rows) {
  std::ranges::for_each(format_table(alignment, std::move(rows)), print_line);
}

std::string shortened(std::string text, std::size_t most) {
  std::size_t characters = 0;
  std::size_t cut = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if ((static_cast<unsigned char>(text[i]) & 0xC0U) == 0x80U) continue;
    if (++characters + 2 == most) cut = i;
    if (characters > most) return text.erase(cut).append("...");
  }
  return text;
}

std::string printable(std::string_view bytes) { return dht::escape_as_text(bytes, "\\"); }

std::string counted(std::uint64_t count, std::string_view singular, std::string_view plural) {
  return fmt::format("{} {}", count, count == 1 ? singular : plural);
}

std::string listed(std::vector<std::string> items) {
  constexpr std::size_t kMostItems = 30;
  if (items.size() > kMostItems) {
    items[kMostItems - 1] = fmt::format("{} more", items.size() - kMostItems + 1);
    items.resize(kMostItems);
  }
  if (items.size() < 2) return items.empty() ? "none" : items.front();
  return fmt::format("{} and {}", fmt::join(items.begin(), items.end() - 1, ", "), items.back());
}

}  // namespace dht_tool
