#include "redis/reply_writer.h"

#include <algorithm>
#include <array>
#include <charconv>

namespace dhtd::redis {

ReplyWriter& ReplyWriter::bulk(std::string_view bytes) {
  // A reply may have a million short elements, and each call of `raw` costs more than copying one.
  constexpr std::size_t kShortBytes = 99;
  if (bytes.size() > kShortBytes) return head('$', bytes.size()).raw(bytes).raw("\r\n");
  std::array<char, kShortBytes + 8> text;
  char* end = text.data();
  *end++ = '$';
  if (bytes.size() >= 10) *end++ = static_cast<char>('0' + bytes.size() / 10);
  *end++ = static_cast<char>('0' + bytes.size() % 10);
  end = std::copy_n("\r\n", 2, std::copy(bytes.begin(), bytes.end(), std::copy_n("\r\n", 2, end)));
  return raw({text.data(), end});
}

ReplyWriter& ReplyWriter::verbatim(std::string_view text) {
  constexpr std::string_view kFormat = "txt:";
  return is_resp3() ? head('=', kFormat.size() + text.size()).raw(kFormat).raw(text).raw("\r\n") : bulk(text);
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

std::string error_reply(std::string_view text) {
  std::string reply;
  ReplyWriter(reply, RespVersion::two).error(text);
  return reply;
}

}  // namespace dhtd::redis
