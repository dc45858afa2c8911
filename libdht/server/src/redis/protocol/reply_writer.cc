#include "redis/protocol/reply_writer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

namespace dhtd::redis {
namespace {

/// The shortest exact form of a finite number that is not whole. Like Valkey, it has no exponent if there are at most
/// 6 digits after the point, or if the magnitude is at least 0.001 and below 10,000.
std::string fraction_text(double number) {
  std::array<char, 32> text{};
  char* const begin = text.data();
  char* const end = std::to_chars(begin, begin + text.size(), number, std::chars_format::scientific).ptr;
  char* const sign = std::find(begin, end, 'e') + 1;
  int magnitude = 0;
  std::from_chars(sign + 1, end, magnitude);
  const int exponent = *sign == '-' ? -magnitude : magnitude;
  const auto digits = std::count_if(begin, sign, [](char c) { return c >= '0' && c <= '9'; });
  const auto digits_after_point = digits - 1 - exponent;
  if (digits_after_point <= 6 || magnitude < 4)
    return {begin, std::to_chars(begin, begin + text.size(), number, std::chars_format::fixed).ptr};
  // Valkey does not pad the exponent to two digits.
  return {begin, std::to_chars(sign + 1, end, magnitude).ptr};
}

}  // namespace

ReplyWriter& ReplyWriter::bulk(std::string_view bytes) {
  // A reply may have a million short elements, and each call of `raw` costs more than copying one.
  constexpr std::size_t kShortBytes = 512;
  if (bytes.size() > kShortBytes) return head('$', bytes.size()).raw(bytes).raw("\r\n");
  std::array<char, kShortBytes + 8> text;
  char* end = text.data();
  *end++ = '$';
  if (bytes.size() >= 100) *end++ = static_cast<char>('0' + bytes.size() / 100);
  if (bytes.size() >= 10) *end++ = static_cast<char>('0' + bytes.size() / 10 % 10);
  *end++ = static_cast<char>('0' + bytes.size() % 10);
  end = std::copy_n("\r\n", 2, std::copy(bytes.begin(), bytes.end(), std::copy_n("\r\n", 2, end)));
  return raw({text.data(), end});
}

ReplyWriter& ReplyWriter::floating(double number) {
  return is_resp3() ? line(',', double_text(number)) : bulk(double_text(number));
}

ReplyWriter& ReplyWriter::verbatim(std::string_view text, std::string_view format) {
  return is_resp3() ? head('=', format.size() + 1 + text.size()).raw(format).raw(":").raw(text).raw("\r\n")
                    : bulk(text);
}

ReplyWriter& ReplyWriter::signed_head(char type, std::int64_t number) {
  std::array<char, 24> text{type};
  char* end = std::to_chars(&text[1], &text[21], number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  return raw({text.data(), end});
}

/// A line break in `text` becomes a blank. The text may quote a client, and must not look like two replies.
ReplyWriter& ReplyWriter::line(char type, std::string_view text) {
  if (!admit(1 + text.size())) return raw("\r\n");
  out_ += type;
  for (const char c : text)
    out_ += c == '\r' || c == '\n' ? ' ' : c;
  return raw("\r\n");
}

std::string double_text(double number) {
  if (std::isfinite(number) && number != std::trunc(number)) return fraction_text(number);
  std::array<char, 32> text{};
  // The same digits, but faster. Most scores are times or counts.
  const bool is_integer = std::abs(number) < 1e17 && number != 0;
  char* const end = is_integer ? std::to_chars(text.begin(), text.end(), static_cast<std::int64_t>(number)).ptr
                               : std::to_chars(text.begin(), text.end(), number, std::chars_format::general, 17).ptr;
  return {text.data(), end};
}

std::string error_reply(std::string_view text) {
  std::string reply;
  ReplyWriter(reply, RespVersion::two).error(text);
  return reply;
}

}  // namespace dhtd::redis
