#include "redis/protocol/arguments.h"

#include "base/float_text.h"
#include "base/integer_text.h"

namespace dhtd::redis {

OwnedArguments::OwnedArguments(Arguments arguments) {
  for (const std::string_view word : arguments)
    bytes_.insert(bytes_.end(), word.begin(), word.end());
  words_.reserve(arguments.size());
  const char* next = bytes_.data();
  for (const std::string_view word : arguments) {
    words_.emplace_back(next, word.size());
    next += word.size();
  }
}

CommandError wrong_number_of_arguments(std::string_view command) {
  return CommandError("ERR wrong number of arguments for '" + std::string(command) + "' command");
}

std::int64_t to_integer(std::string_view argument, const char* error) {
  const auto number = dht::base::parse_integer(argument);
  if (!number) throw CommandError(error);
  return *number;
}

long double to_float(std::string_view argument) {
  const std::optional<long double> number = dht::base::parse_float(argument);
  if (!number) throw CommandError("ERR value is not a valid float");
  return *number;
}

GlobPattern to_pattern(std::string_view argument) try {
  return GlobPattern(argument);
} catch (const std::invalid_argument& error) {
  throw CommandError(std::string("ERR ") + error.what());
}

std::string_view excerpt_of(std::string_view argument) noexcept {
  argument = argument.substr(0, 128);
  return argument.substr(0, argument.find('\0'));
}

}  // namespace dhtd::redis
