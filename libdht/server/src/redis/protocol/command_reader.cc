#include "redis/protocol/command_reader.h"

#include <charconv>
#include <cstdint>

#include "base/assert.h"
#include "base/integer_text.h"
#include "base/letter_case.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kLongestLine = 64 * 1024;
/// An idle connection keeps at most this much memory for input.
constexpr std::size_t kKeptInput = 64 * 1024;

std::uintptr_t address_of(std::string_view text) noexcept { return reinterpret_cast<std::uintptr_t>(text.data()); }

bool is_at_word_end(std::string_view line) noexcept { return line.empty() || dht::base::is_space(line.front()); }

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

/// Cuts a typed line such as `SET greeting "good\tday"` into words.
/// Text in double quotes may have escapes such as \n and \x41. Text in single quotes has only the escape \'. Returns
/// nullopt if a quote is not closed, or if no blank follows the closing quote.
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

}  // namespace

void CommandReader::append(std::string_view bytes) {
  const std::uintptr_t former = address_of(input_);
  if (address_of(input_.append(bytes)) != former) move_words(former);
}

/// Call this when the input has moved, with the former address of its first byte.
void CommandReader::move_words(std::uintptr_t former_input) noexcept {
  for (std::string_view& word : words_)
    word = {input_.data() + (address_of(word) - former_input), word.size()};
}

void CommandReader::parse(std::size_t most) {
  DHT_ASSERT(!has_command());
  if (command_begin_ != 0) drop_commands();
  while (at_ < input_.size() && commands_.size() < most && failure_.empty()) {
    if (missing_words_ == 0 && !(input_[at_] == '*' ? parse_array_head() : parse_inline())) return;
    if (!parse_bulk_strings()) return;
    end_command();
  }
}

void CommandReader::parse_unauthenticated() {
  constexpr std::size_t kMostWords = 10;
  constexpr std::size_t kMostBytes = 16 * 1024;
  parse(1);
  if (has_command()) return;
  if (words_.size() + missing_words_ > kMostWords)
    fail("unauthenticated multibulk length");
  else if (incomplete_bytes() > kMostBytes)
    fail("unauthenticated bulk length");
}

/// Forgets the commands that are carried out. Moves the rest of the input to the front only if the rest is the smaller
/// part, so that a long pipeline takes linear time.
void CommandReader::drop_commands() {
  commands_.clear();
  next_ = 0;
  words_.erase(words_.begin(), words_.begin() + static_cast<std::ptrdiff_t>(first_word_));
  first_word_ = 0;
  begin_ = command_begin_;
  if (begin_ <= input_.size() / 2) return;
  const std::uintptr_t former = address_of(input_) + begin_;
  begin_ == input_.size() ? input_.clear() : static_cast<void>(input_.erase(0, begin_));
  at_ -= begin_;
  begin_ = command_begin_ = 0;
  if (input_.capacity() > kKeptInput && input_.size() <= kKeptInput) {
    input_.shrink_to_fit();
    words_.shrink_to_fit();
  }
  move_words(former);
}

/// An empty array and an empty line are no commands.
inline void CommandReader::end_command() {
  if (words_.size() > first_word_) commands_.push_back({first_word_, words_.size() - first_word_, at_});
  first_word_ = words_.size();
  command_begin_ = at_;
  announced_bytes_ = 0;
  if (commands_.empty()) begin_ = at_;
}

/// Reads a line such as "$12\r\n".
[[gnu::always_inline]] inline CommandReader::LengthLine CommandReader::read_length() {
  // Nearly all lines have a few digits. The zero byte after the input ends this loop.
  const char* const digits = input_.c_str() + at_ + 1;
  std::size_t count = 0;
  std::int64_t length = 0;
  for (; count < 9 && digits[count] >= '0' && digits[count] <= '9'; ++count)
    length = length * 10 + (digits[count] - '0');
  if (count > 0 && digits[0] != '0' && digits[count] == '\r' && digits[count + 1] == '\n')
    return LengthLine{length, count + 3};
  return read_unusual_length();
}

CommandReader::LengthLine CommandReader::read_unusual_length() {
  const auto line = next_line(input_[at_] == '*' ? "too big mbulk count string" : "too big bulk count string");
  if (!line) return {};
  const auto number =
      line->ends_with('\r') ? dht::base::parse_integer(line->substr(1, line->size() - 2)) : std::nullopt;
  return LengthLine{number.value_or(INT64_MAX), line->size() + 1};
}

inline bool CommandReader::parse_array_head() {
  const LengthLine line = read_length();
  if (line.bytes == 0) return false;
  if (line.length > INT32_MAX) return fail("invalid multibulk length");
  if (line.length > static_cast<std::int64_t>(kMostArguments))
    return fail("invalid multibulk length: a command has at most 1048576 words");
  missing_words_ = line.length > 0 ? static_cast<std::size_t>(line.length) : 0;
  at_ += line.bytes;
  return true;
}

inline bool CommandReader::parse_bulk_strings() {
  for (; missing_words_ > 0 && at_ < input_.size(); --missing_words_) {
    if (input_[at_] != '$') return fail(std::string("expected '$', got '") + input_[at_] + '\'');
    const LengthLine line = read_length();
    if (line.bytes == 0) return false;
    if (line.length < 0) return fail("invalid bulk length");
    const auto size = static_cast<std::size_t>(line.length);
    const std::size_t end = at_ + line.bytes + size + 2;
    if (end - command_begin_ > max_command_bytes_) {
      // Clients know the short text from Redis, which gives it above 512 MiB.
      return fail(size > std::size_t{512} << 20 ? "invalid bulk length"
                                                : "invalid bulk length: the command is larger than --max-batch-bytes");
    }
    if (end > input_.size()) {
      announced_bytes_ = end - command_begin_;
      return false;
    }
    if (input_[end - 2] != '\r' || input_[end - 1] != '\n') return fail("a bulk string is longer than announced");
    const std::string_view word(input_.data() + at_ + line.bytes, size);
    words_.push_back(word);
    at_ = end;
  }
  return missing_words_ == 0;
}

bool CommandReader::parse_inline() {
  const auto line = next_line("too big inline request");
  if (!line) return false;
  const auto words = split_inline_command(*line);
  if (!words) return fail("unbalanced quotes in request");
  // The words replace the line. They fit, because quotes and escapes only make a line longer.
  std::size_t to = at_;
  for (const std::string& word : *words) {
    words_.emplace_back(input_.data() + to, word.size());
    to += word.copy(input_.data() + to, word.size());
  }
  at_ += line->size() + 1;
  return true;
}

/// Returns the input up to the next line feed.
std::optional<std::string_view> CommandReader::next_line(std::string_view if_too_long) {
  const std::string_view rest = std::string_view(input_).substr(at_, kLongestLine);
  const std::size_t size = rest.find('\n');
  if (size != std::string_view::npos) return rest.substr(0, size);
  if (rest.size() == kLongestLine) fail(if_too_long);
  return std::nullopt;
}

bool CommandReader::fail(std::string_view reason) {
  failure_ = reason;
  return false;
}

void CommandReader::add_likely_keys(std::vector<std::string_view>& keys) const {
  for (const ParsedCommand& command : commands_) {
    if (command.words > 1) keys.push_back(words_[command.first_word + 1]);
  }
}

}  // namespace dhtd::redis
