// CommandReader: collects the input of a connection, and cuts it into commands. A command is an array of bulk strings,
// or an inline command: a line as people type it. Source: the RESP specification, "Sending commands to a Redis server".
//
// Memory grows only with the bytes that have arrived, whatever lengths the input announces.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redis/protocol/arguments.h"

namespace dhtd::redis {

inline constexpr std::size_t kMostArguments = 1024 * 1024;
/// About the memory that a command needs for each word, beside the word's own bytes.
inline constexpr std::size_t kWordOverhead = 128;

class CommandReader {
 public:
  explicit CommandReader(std::size_t max_command_bytes) noexcept : max_command_bytes_(max_command_bytes) {}

  void append(std::string_view bytes);
  bool empty() const noexcept { return input_.empty(); }
  /// Parses up to `most` further commands. Call this only while `has_command()` is false.
  void parse(std::size_t most);
  /// Parses one small command, enough for AUTH. The command after it may get the usual limits.
  void parse_unauthenticated();
  /// Frees all input.
  void clear() {
    std::string().swap(input_);
    *this = CommandReader(max_command_bytes_);
  }
  /// Adds the first argument of each parsed command to `keys`. In most commands this argument is the key.
  void add_likely_keys(std::vector<std::string_view>& keys) const;

  bool has_command() const noexcept { return next_ < commands_.size(); }
  /// Returns the oldest parsed command. The views are valid until the next call of `append` or `parse`.
  Arguments front() const noexcept { return (*this)[0]; }
  /// The number of parsed commands.
  std::size_t size() const noexcept { return commands_.size() - next_; }
  Arguments operator[](std::size_t index) const noexcept {
    return {words_.data() + commands_[next_ + index].first_word, commands_[next_ + index].words};
  }
  /// True if input follows the parsed commands.
  bool has_unparsed_input() const noexcept { return commands_.back().input_end != input_.size(); }
  void pop() noexcept { ++next_; }
  /// True if no input follows the oldest parsed command.
  bool is_at_last_command() const noexcept { return commands_[next_].input_end == input_.size(); }

  /// The size of the input that is not carried out yet.
  std::size_t waiting_bytes() const noexcept {
    return input_.size() - (next_ == 0 ? begin_ : commands_[next_ - 1].input_end);
  }
  /// The size of the incomplete command, including the announced length of its last word.
  std::size_t incomplete_bytes() const noexcept {
    if (has_command()) return 0;
    return std::max(input_.size() - command_begin_, announced_bytes_) + (words_.size() - first_word_) * kWordOverhead;
  }
  /// What is wrong with the input after the parsed commands, or an empty text. Nothing is parsed after a failure.
  const std::string& failure() const noexcept { return failure_; }

 private:
  struct ParsedCommand {
    std::size_t first_word = 0;
    std::size_t words = 0;
    std::size_t input_end = 0;
  };
  struct LengthLine {
    std::int64_t length = 0;  ///< above every limit if the line has no number
    std::size_t bytes = 0;    ///< zero if the line is incomplete or too long
  };

  /// Only for an empty reader, because the words refer to the input.
  CommandReader& operator=(CommandReader&&) noexcept = default;

  void move_words(std::uintptr_t former_input) noexcept;
  void drop_commands();
  LengthLine read_length();
  LengthLine read_unusual_length();
  // Each of the next three functions returns false if its input is incomplete or malformed.
  bool parse_array_head();
  bool parse_bulk_strings();
  bool parse_inline();
  std::optional<std::string_view> next_line(std::string_view if_too_long);
  bool fail(std::string_view reason);
  void end_command();

  std::size_t max_command_bytes_;
  std::string input_;
  std::size_t begin_ = 0;                ///< the input before this offset is carried out
  std::size_t at_ = 0;                   ///< the input before this offset is parsed
  std::vector<std::string_view> words_;  ///< parts of `input_`
  std::vector<ParsedCommand> commands_;
  std::size_t next_ = 0;  ///< index of the oldest command in `commands_`

  // The command that is being parsed.
  std::size_t command_begin_ = 0;
  std::size_t first_word_ = 0;
  std::size_t missing_words_ = 0;
  std::size_t announced_bytes_ = 0;

  std::string failure_;
};

}  // namespace dhtd::redis
