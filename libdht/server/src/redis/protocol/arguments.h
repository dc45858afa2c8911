// Arguments: the words of a command, and the functions that interpret single words. The first word is the command's
// name.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "base/glob_pattern.h"
#include "base/letter_case.h"

namespace dhtd::redis {

using dht::base::GlobPattern;
using dht::base::to_lower;
using Arguments = std::span<const std::string_view>;

inline std::size_t bytes_of(Arguments arguments) noexcept {
  std::size_t bytes = 0;
  for (const std::string_view word : arguments)
    bytes += word.size();
  return bytes;
}

/// A copy of arguments, for a command that needs them later. The views stay valid when the object moves.
class OwnedArguments {
 public:
  explicit OwnedArguments(Arguments arguments);
  OwnedArguments(const OwnedArguments& other) : OwnedArguments(other.get()) {}
  OwnedArguments(OwnedArguments&&) noexcept = default;
  OwnedArguments& operator=(OwnedArguments&&) noexcept = default;

  Arguments get() const noexcept { return words_; }
  std::size_t bytes() const noexcept { return bytes_.size() + words_.size() * sizeof(std::string_view); }

 private:
  std::vector<char> bytes_;
  std::vector<std::string_view> words_;
};

/// A command throws this error before it has changed or written anything. The text is the reply, and begins with a code
/// such as ERR.
struct CommandError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A script that Redis would run, but this server does not. Its EXEC must not run without it.
struct RefusedScript : CommandError {
  using CommandError::CommandError;
};

/// A key or value that Redis would store, but this server does not. An atomic EXEC must not run without its write.
struct RefusedEntry : CommandError {
  using CommandError::CommandError;
};

/// A command needs more of a collection than a transaction may read or change. That also stops a script that only
/// reads.
struct LimitExceeded : RefusedEntry {
  using RefusedEntry::RefusedEntry;
};

// Clients compare these texts, so they are the same as in Redis.
inline constexpr const char* kSyntaxError = "ERR syntax error";
inline constexpr const char* kNotAnInteger = "ERR value is not an integer or out of range";
inline constexpr const char* kCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot";
inline constexpr const char* kStringTooLong = "ERR string exceeds maximum allowed size (option --max-value-bytes)";
inline constexpr const char* kWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr const char* kCollectionTooLarge =
    "ERR this command has changed nothing: an element would be larger than --max-value-bytes, or its name than 1 MiB. "
    "Or the command has over 32 MiB, so send fewer elements at a time. "
    "Below protocol version 7 (dht raise-protocol), and under a key of over 1,024 bytes, a whole collection has "
    "the limit of a value.";
inline constexpr const char* kLoadTooLarge =
    "ERR this command has changed nothing: it stores a whole collection of at most 8 MiB, or --max-value-bytes if that "
    "is more. Copy the elements in parts, with HSCAN, SSCAN, ZSCAN, LRANGE or XRANGE.";
inline constexpr const char* kForgedValue =
    "ERR nothing was changed, because this string would look like a hash or set of dhtd. Use HSET or SADD, or copy "
    "the entry with COPY or over HTTP.";
CommandError wrong_number_of_arguments(std::string_view command);

/// True if `argument` is `word` in any letter case. `word` must be in lower case.
inline bool is_word(std::string_view argument, std::string_view word) noexcept {
  return std::ranges::equal(argument, word, [](char a, char b) { return to_lower(a) == b; });
}
/// Throws a CommandError with the text `error` if the argument is no decimal integer of 64 bits.
std::int64_t to_integer(std::string_view argument, const char* error = kNotAnInteger);
/// Throws CommandError if the argument is no floating-point number.
long double to_float(std::string_view argument);
/// Throws CommandError if the pattern is too long.
GlobPattern to_pattern(std::string_view argument);
/// Returns the beginning of an argument, for an error text: at most 128 bytes, and nothing after a zero byte.
std::string_view excerpt_of(std::string_view argument) noexcept;

}  // namespace dhtd::redis
