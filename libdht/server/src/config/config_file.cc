#include "config/config_file.h"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include <dht/text.h>

#include "http/text.h"

namespace dhtd {
namespace {

/// What text from a web page or a word processor has in place of a space, and the byte order mark of a joined file.
constexpr std::string_view kOddBlanks[] = {"\u00a0", "\u2002", "\u2003", "\u2007", "\u2009",
                                           "\u200b", "\u202f", "\u2060", "\u3000", "\ufeff"};

std::string_view without_blanks(std::string_view text) noexcept {
  for (std::size_t before = 0; std::exchange(before, text.size()) != text.size() || text != http::trim(text);) {
    text = http::trim(text);
    for (const std::string_view blank : kOddBlanks) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return text;
}

bool begins_with_quote(std::string_view text) noexcept { return text.starts_with('"') || text.starts_with('\''); }

/// Makes spaces of the odd blanks around the sign of a comment.
std::string with_plain_comment(std::string_view value) {
  std::string text(value);
  const std::size_t quoted_bytes = begins_with_quote(value) ? value.find(value.front(), 1) : 0;
  for (const std::string_view blank : kOddBlanks) {
    for (const char sign : {'#', ';'}) {
      if (const auto at = text.find(std::string(blank) + sign, quoted_bytes); at != std::string::npos)
        text.replace(at, blank.size(), " ");
    }
  }
  return text;
}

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
  line.with_odd_blanks = without_quotes(http::trim(rest.substr(0, comment)));
  const std::string plain = with_plain_comment(without_blanks(rest));
  line.value = without_quotes(without_blanks(std::string_view(plain).substr(0, find_comment(plain))));
  line.has_doubtful_comment =
      !begins_with_quote(rest) && comment + 1 < rest.size() && rest[comment + 1] != ' ' && rest[comment + 1] != '\t';
  return line;
}

}  // namespace

const std::string& ConfigLine::as_name() const {
  if (value == rest_of_line || begins_with_quote(rest_of_line) || (!has_doubtful_comment && !value.empty()))
    return value;
  throw std::invalid_argument(
      fmt::format("line {}: {} may be '{}' or '{}'. Put the value in quotes", number, name, value, rest_of_line));
}

const std::string& ConfigLine::as_path(const std::filesystem::path& folder) const {
  const auto exists = [&folder](const std::string& path) {
    std::error_code unreadable;
    return std::filesystem::exists(path, unreadable) || std::filesystem::exists(folder / path, unreadable);
  };
  for (const std::string& other : {rest_of_line, with_odd_blanks}) {
    if (other == value || !exists(other)) continue;
    throw std::invalid_argument(
        fmt::format("line {}: {} is '{}', but '{}' exists, with the line's comment or invisible characters in its "
                    "name. Nothing was changed. Put the right path in quotes",
                    number, name, value, other));
  }
  return value;
}

std::vector<ConfigLine> parse_config_file(std::string_view file) {
  std::istringstream text(dht::decode_text(file));
  std::vector<ConfigLine> lines;
  std::string whole_line;
  for (int number = 1; std::getline(text, whole_line); ++number) {
    const std::string_view line = http::trim(whole_line);
    const std::string_view visible = without_blanks(line);
    if (visible.empty() || visible.front() == '#' || visible.front() == ';') continue;
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos || line.contains('\0'))
      throw std::invalid_argument(fmt::format("line {}: the line is not of the form name = value", number));
    lines.push_back(
        to_config_line(number, without_blanks(line.substr(0, equals)), http::trim(line.substr(equals + 1))));
  }
  return lines;
}

}  // namespace dhtd
