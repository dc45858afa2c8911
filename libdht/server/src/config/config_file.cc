#include "config/config_file.h"

#include <algorithm>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

#include <dht/text.h>

#include "http/text.h"

namespace dhtd {
namespace {

bool begins_with_quote(std::string_view text) noexcept { return text.starts_with('"') || text.starts_with('\''); }

std::string without_quotes(std::string_view text) {
  const bool is_quoted = text.size() >= 2 && begins_with_quote(text) && text.back() == text.front();
  return std::string(is_quoted ? text.substr(1, text.size() - 2) : text);
}

/// Returns where the comment behind a value begins, or the size of `text`.
std::size_t find_comment(std::string_view text) noexcept {
  if (text.starts_with("# ") || text.starts_with("; ")) return 0;
  const std::size_t closing_quote = begins_with_quote(text) ? text.find(text.front(), 1) : std::string_view::npos;
  for (std::size_t at = closing_quote == std::string_view::npos ? 1 : closing_quote; at < text.size(); ++at) {
    if ((text[at] == '#' || text[at] == ';') && (text[at - 1] == ' ' || text[at - 1] == '\t')) return at;
  }
  return text.size();
}

ConfigLine to_config_line(int number, std::string_view name, std::string_view rest) {
  ConfigLine line{.number = number, .name = http::to_lower(name), .rest_of_line = without_quotes(rest)};
  std::ranges::replace(line.name, '_', '-');
  const std::size_t comment = find_comment(rest);
  line.value = without_quotes(http::trim(rest.substr(0, comment)));
  line.has_doubtful_comment =
      !begins_with_quote(rest) && comment + 1 < rest.size() && rest[comment + 1] != ' ' && rest[comment + 1] != '\t';
  return line;
}

}  // namespace

std::vector<ConfigLine> parse_config_file(std::string_view file) {
  std::istringstream text(dht::decode_text(file));
  std::vector<ConfigLine> lines;
  std::string whole_line;
  for (int number = 1; std::getline(text, whole_line); ++number) {
    const std::string_view line = http::trim(whole_line);
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos || line.find('\0') != std::string_view::npos)
      throw std::invalid_argument(fmt::format("line {}: the line is not of the form name = value", number));
    lines.push_back(to_config_line(number, http::trim(line.substr(0, equals)), http::trim(line.substr(equals + 1))));
  }
  return lines;
}

}  // namespace dhtd
