#include <algorithm>
#include <cstddef>
#include <iterator>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include <dht/text.h>

#include "codec/utf8.h"

namespace dht {
namespace {

using namespace std::string_view_literals;

/// This many bytes tell the encoding.
constexpr std::size_t kSignatureBytes = 4;

void append_code_point(std::string& out, std::uint32_t code) {
  const unsigned following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr std::uint32_t kFirstByte[] = {0, 0xc0, 0xe0, 0xf0};
  out.push_back(static_cast<char>(kFirstByte[following] | code >> (6 * following)));
  for (unsigned left = following; left-- > 0;)
    out.push_back(static_cast<char>(0x80 | (code >> (6 * left) & 0x3f)));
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
    if (!is_stray && !controls_terminal(code) && also.find(bytes) == std::string_view::npos) {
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
  // Without a mark, UTF-16 shows by the zero bytes of two ASCII characters.
  const auto has_zeros_at = [this](std::size_t zero) {
    return pending_.size() >= kSignatureBytes && pending_[zero] == 0 && pending_[zero + 2] == 0 &&
           pending_[1 - zero] != 0 && pending_[3 - zero] != 0;
  };
  encoding_ = has_zeros_at(1) ? Encoding::utf16_le : has_zeros_at(0) ? Encoding::utf16_be : Encoding::utf8;
}

std::string_view TextDecoder::decode_pending() {
  if (encoding_ == Encoding::unknown) detect_encoding();
  if (!is_utf16()) return decoded_ = std::exchange(pending_, {});
  const auto unit_at = [this, high = encoding_ == Encoding::utf16_le ? 1U : 0U](std::size_t at) {
    return codec::byte_at(pending_, at + high) << 8 | codec::byte_at(pending_, at + 1 - high);
  };
  decoded_.clear();
  std::size_t at = 0;
  for (; at + 2 <= pending_.size(); at += 2) {
    std::uint32_t code = unit_at(at);
    if (code >= 0xd800 && code < 0xe000) {
      if (at + 4 > pending_.size()) break;
      at += 2;
      if (code >= 0xdc00 || unit_at(at) >> 10 != 0xdc00 >> 10)
        throw std::invalid_argument("it is UTF-16 with a malformed character");
      code = 0x10000 + ((code & 0x3ff) << 10 | (unit_at(at) & 0x3ff));
    }
    append_code_point(decoded_, code);
  }
  pending_.erase(0, at);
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
