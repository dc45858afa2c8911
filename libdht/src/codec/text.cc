#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <iterator>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>
#include <iconv.h>

#include <dht/text.h>

#include "codec/utf8.h"

namespace dht {
namespace {

using namespace std::string_view_literals;

/// This many bytes tell the encoding.
constexpr std::size_t kSignatureBytes = 4;

/// True if `bytes` begin with two ASCII characters in UTF-16. Other zero bytes pass, because binary data has them too.
bool lacks_utf16_mark(std::string_view bytes) noexcept {
  if (bytes.size() < kSignatureBytes) return false;
  const auto is_zero = [bytes](std::size_t at) { return bytes[at] == 0; };
  return is_zero(0) != is_zero(1) && is_zero(2) == is_zero(0) && is_zero(3) == is_zero(1);
}

/// Converts `bytes` to UTF-8, and removes all but an incomplete last character from them.
std::string take_as_utf8(std::string& bytes, const char* encoding) {
  std::string text(2 * bytes.size(), '\0');
  char* in = bytes.data();
  char* out = text.data();
  std::size_t in_left = bytes.size();
  std::size_t out_left = text.size();
  const iconv_t converter = ::iconv_open("UTF-8", encoding);
  if (converter == reinterpret_cast<iconv_t>(-1))
    throw std::invalid_argument("it is UTF-16, which the iconv of this system cannot convert. Save it as UTF-8");
  const bool is_valid = ::iconv(converter, &in, &in_left, &out, &out_left) != SIZE_MAX || errno == EINVAL;
  ::iconv_close(converter);
  if (!is_valid) throw std::invalid_argument("it is UTF-16 with a malformed character");
  bytes.erase(0, bytes.size() - in_left);
  text.resize(text.size() - out_left);
  return text;
}

/// Removes the first character from `text`, and returns its code point and its bytes. A byte that is not UTF-8 stands
/// for itself, as it does on a terminal with an 8-bit encoding.
std::pair<std::uint32_t, std::string_view> take_character(std::string_view& text) noexcept {
  const std::string_view bytes = text.substr(0, std::max<std::size_t>(codec::utf8_length(text), 1));
  text.remove_prefix(bytes.size());
  std::uint32_t code = codec::byte_at(bytes, 0) & (bytes.size() == 1 ? 0xffU : 0x7fU >> bytes.size());
  for (std::size_t i = 1; i < bytes.size(); ++i)
    code = code << 6 | (codec::byte_at(bytes, i) & 0x3f);
  return {code, bytes};
}

bool controls_terminal(std::uint32_t code) noexcept {
  const bool is_direction_mark = code == 0x61c || code == 0x200e || code == 0x200f;
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || is_direction_mark || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

std::string escape(std::string_view text, std::string_view also, bool escapes_stray_bytes) {
  std::string escaped;
  while (!text.empty()) {
    const auto [code, bytes] = take_character(text);
    const bool is_stray = escapes_stray_bytes && bytes.size() == 1 && code >= 0x80;
    if (!is_stray && !controls_terminal(code) && !also.contains(bytes)) {
      escaped.append(bytes);
      continue;
    }
    for (const char byte : bytes)
      fmt::format_to(std::back_inserter(escaped), "\\x{:02x}", static_cast<unsigned char>(byte));
  }
  return escaped;
}

}  // namespace

std::string_view TextDecoder::decode(std::string_view piece) {
  if (encoding_ == Encoding::utf8) return piece;
  pending_.append(piece);
  if (encoding_ == Encoding::unknown && pending_.size() < kSignatureBytes) return {};
  return decode_pending();
}

std::string_view TextDecoder::finish() {
  const std::string_view rest = decode_pending();
  if (!pending_.empty()) throw std::invalid_argument("it is UTF-16, and ends within a character");
  return rest;
}

void TextDecoder::detect_encoding() {
  if (pending_.starts_with("\xff\xfe\0\0"sv) || pending_.starts_with("\0\0\xfe\xff"sv))
    throw std::invalid_argument("it is UTF-32. Save it as UTF-8");
  for (const auto& [mark, encoding] : {std::pair("\xef\xbb\xbf"sv, Encoding::utf8),
                                       {"\xff\xfe"sv, Encoding::utf16_le},
                                       {"\xfe\xff"sv, Encoding::utf16_be}}) {
    if (!pending_.starts_with(mark)) continue;
    pending_.erase(0, mark.size());
    encoding_ = encoding;
    return;
  }
  if (lacks_utf16_mark(pending_))
    throw std::invalid_argument("it has zero bytes, like UTF-16 without a byte order mark. Save it as UTF-8");
  encoding_ = Encoding::utf8;
}

std::string_view TextDecoder::decode_pending() {
  if (encoding_ == Encoding::unknown) detect_encoding();
  const char* const name = encoding_ == Encoding::utf16_le ? "UTF-16LE" : "UTF-16BE";
  decoded_ = is_utf16() ? take_as_utf8(pending_, name) : std::exchange(pending_, {});
  return decoded_;
}

std::string decode_text(std::string_view file) {
  TextDecoder decoder;
  std::string decoded(decoder.decode(file));
  decoded.append(decoder.finish());
  std::string text;
  for (std::size_t i = 0; i < decoded.size(); ++i) {
    if (decoded[i] != '\r' || decoded[i + 1] != '\n') text.push_back(decoded[i] == '\r' ? '\n' : decoded[i]);
  }
  return text;
}

bool is_utf8(std::string_view bytes) noexcept {
  while (!bytes.empty()) {
    const std::size_t length = codec::byte_at(bytes, 0) < 0x80 ? 1 : codec::utf8_length(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

std::string escape_controls(std::string_view text, std::string_view also) { return escape(text, also, false); }

std::string escape_as_text(std::string_view bytes, std::string_view also) { return escape(bytes, also, true); }

std::string escape_controls_as_json(std::string_view text) {
  std::string escaped;
  while (!text.empty()) {
    const auto [code, bytes] = take_character(text);
    if (controls_terminal(code) && code != '\n' && code != '\t') {
      fmt::format_to(std::back_inserter(escaped), "\\u{:04x}", code);
    } else {
      escaped.append(bytes);
    }
  }
  return escaped;
}

}  // namespace dht
