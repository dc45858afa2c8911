#include "redis/protocol/reply_writer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

namespace dhtd::redis {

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
  std::array<char, 32> text{};
  // The same digits, but faster. Most scores are times or counts.
  const bool is_integer = std::abs(number) < 1e17 && number != 0 && number == std::trunc(number);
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
