#include "value_text.h"

#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include <dht/collections.h>
#include <dht/text.h>

#include "output.h"

namespace dht_tool {

std::string bytes_as_line(std::string_view bytes) {
  static const bool kIsTerminal = ::isatty(STDOUT_FILENO) == 1;
  return kIsTerminal ? printable(bytes) : dht::escape_controls(bytes, "\\");
}

std::string value_as_line(std::string_view value) {
  std::string line;
  const auto add = [&line](std::string_view type, std::string_view name) {
    line.append(line.empty() ? type : ", ").append(dht::escape_as_text(name, "\\,="));
  };
  if (const auto fields = dht::fields_of(value)) {
    for (const auto& [name, content] : *fields) {
      add("(hash) ", name);
      line.append("=").append(dht::escape_as_text(content, "\\,"));
    }
  } else if (const auto members = dht::members_of(value)) {
    for (const std::string& member : *members)
      add("(set) ", member);
  } else if (const auto scores = dht::scores_of(value)) {
    for (const auto& [member, score] : *scores) {
      add("(sorted set) ", member);
      line += fmt::format("={}", score);
    }
  }
  return line.empty() ? bytes_as_line(value) : line;
}

bool print_as_table(std::string_view value) {
  TableRows rows;
  if (const auto fields = dht::fields_of(value)) {
    rows.push_back({"FIELD", "VALUE"});
    for (const auto& [name, content] : *fields)
      rows.push_back({printable(name), printable(content)});
  } else if (const auto members = dht::members_of(value)) {
    rows.push_back({"MEMBER", ""});
    for (const std::string& member : *members)
      rows.push_back({printable(member), ""});
  } else if (const auto scores = dht::scores_of(value)) {
    rows.push_back({"MEMBER", "SCORE"});
    for (const auto& [member, score] : *scores)
      rows.push_back({printable(member), fmt::format("{}", score)});
  }
  if (rows.empty()) return false;
  print_table("<<", std::move(rows));
  return true;
}

}  // namespace dht_tool
