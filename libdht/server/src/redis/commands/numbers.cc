// The commands that add to a value: INCR and its relatives.

#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <string>

#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

/// Enough for the largest `long double` without an exponent.
constexpr std::size_t kLongestFloat = 5 * 1024;

Translation add_amount(const CommandCall& call, std::int64_t amount) {
  return {{Step::add(call.key(), amount)}, reply_sum};
}

Translation incr(const CommandCall& call) { return add_amount(call, 1); }
Translation decr(const CommandCall& call) { return add_amount(call, -1); }
Translation incrby(const CommandCall& call) { return add_amount(call, to_integer(call[2])); }

Translation decrby(const CommandCall& call) {
  const std::int64_t amount = to_integer(call[2]);
  if (amount == INT64_MIN) throw CommandError("ERR decrement would overflow");
  return add_amount(call, -amount);
}

/// Redis computes with `long double`, so only this type gives the same digits.
long double to_float(std::string_view argument) {
  const std::string text(argument.substr(0, kLongestFloat));
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(text.c_str(), &end);
  const bool is_fully_parsed = !text.empty() && text.size() < kLongestFloat &&
                               std::isspace(static_cast<unsigned char>(text[0])) == 0 &&
                               end == text.c_str() + text.size();
  const bool is_out_of_range = errno == ERANGE && (std::isinf(number) || number == 0);
  if (!is_fully_parsed || is_out_of_range || std::isnan(number)) throw CommandError("ERR value is not a valid float");
  return number;
}

/// Writes up to 17 digits after the point, and no exponent.
std::string float_text(long double number) {
  std::array<char, kLongestFloat> digits;
  std::string text(
      digits.data(),
      std::to_chars(digits.data(), digits.data() + digits.size(), number, std::chars_format::fixed, 17).ptr);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

Translation incrbyfloat(const CommandCall& call) {
  return {.steps = {Step::read(call.key())},
          .decide = [key = call.key(), amount = to_float(call[2])](StepResults read) {
            const long double sum = (read[0].existed ? to_float(value_of(read[0])) : 0) + amount;
            if (!std::isfinite(sum)) throw CommandError("ERR increment would produce NaN or Infinity");
            const std::string text = float_text(sum);
            return replace_value(key, text, [text](ReplyWriter& out, StepResults) { out.bulk(text); });
          }};
}

constexpr Command kNumberCommands[] = {
    {"decr", 2, Access::writes, kOneKey, decr},
    {"decrby", 3, Access::writes, kOneKey, decrby},
    {"incr", 2, Access::writes, kOneKey, incr},
    {"incrby", 3, Access::writes, kOneKey, incrby},
    {"incrbyfloat", 3, Access::writes, kOneKey, incrbyfloat},
};

}  // namespace

std::span<const Command> number_commands() { return kNumberCommands; }

}  // namespace dhtd::redis
