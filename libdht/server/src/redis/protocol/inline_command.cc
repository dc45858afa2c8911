#include "redis/protocol/inline_command.h"

#include <charconv>

namespace dhtd::redis {
namespace {

bool is_at_word_end(std::string_view line) noexcept {
  return line.empty() || line.front() == ' ' || (line.front() >= '\t' && line.front() <= '\r');
}

char take_byte(std::string_view& line) noexcept {
  const char first = line.front();
  line.remove_prefix(1);
  return first;
}

/// `line` begins after the backslash.
char take_escaped(std::string_view& line) noexcept {
  const char letter = take_byte(line);
  unsigned char byte = 0;
  if (letter == 'x' && line.size() >= 2 &&
      std::from_chars(line.data(), line.data() + 2, byte, 16).ptr == line.data() + 2) {
    line.remove_prefix(2);
    return static_cast<char>(byte);
  }
  const std::size_t known = std::string_view("nrtba").find(letter);
  return known == std::string_view::npos ? letter : "\n\r\t\b\a"[known];
}

/// `line` begins after the opening quote. Returns false if the word does not end with the closing quote.
bool take_quoted(std::string_view& line, char quote, std::string& word) {
  while (!line.empty()) {
    const char c = take_byte(line);
    if (c == quote) return is_at_word_end(line);
    const bool is_escape = c == '\\' && !line.empty() && (quote == '"' || line.front() == quote);
    word += is_escape ? take_escaped(line) : c;
  }
  return false;
}

}  // namespace

std::optional<std::vector<std::string>> split_inline_command(std::string_view line) {
  std::vector<std::string> words;
  while (!line.empty()) {
    if (is_at_word_end(line)) {
      line.remove_prefix(1);
      continue;
    }
    std::string& word = words.emplace_back();
    while (!is_at_word_end(line)) {
      const char c = take_byte(line);
      if (c != '"' && c != '\'') {
        word += c;
      } else if (!take_quoted(line, c, word)) {
        return std::nullopt;
      }
    }
  }
  return words;
}

}  // namespace dhtd::redis
