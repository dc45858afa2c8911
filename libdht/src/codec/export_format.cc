#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "base/crc32c.h"
#include "codec/utf8.h"

namespace dht {
namespace {

using codec::byte_at;
using codec::utf8_length;

constexpr std::string_view kBase64Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::uint8_t kNoDigit = 64;
/// Escaped text may exceed its base64 form by this many bytes. Longer text is written in base64.
constexpr std::size_t kMostExtraBytes = 64 * 1024;

constexpr std::array<std::uint8_t, 256> kBase64Values = [] {
  std::array<std::uint8_t, 256> values{};
  for (std::uint8_t& value : values)
    value = kNoDigit;
  for (std::size_t i = 0; i < kBase64Digits.size(); ++i)
    values[static_cast<unsigned char>(kBase64Digits[i])] = static_cast<std::uint8_t>(i);
  return values;
}();

/// True for ASCII characters that a JSON string may contain as they are.
bool is_plain(char c) noexcept {
  const auto byte = static_cast<unsigned char>(c);
  return byte >= 0x20 && byte < 0x80 && c != '"' && c != '\\';
}

void append_escaped(std::string& out, char c) {
  if (c == '"' || c == '\\') {
    out.append({'\\', c});
  } else if (c == '\n') {
    out.append("\\n");
  } else {
    out.append({'\\', 'u', '0', '0', "01"[c / 16], "0123456789abcdef"[c % 16]});
  }
}

/// Appends text without quotes, up to the first byte that is not UTF-8. Returns the text from there.
std::string_view append_utf8(std::string& out, std::string_view text) {
  while (!text.empty()) {
    const auto plain_end = std::ranges::find_if_not(text, is_plain);
    const auto plain = static_cast<std::size_t>(plain_end - text.begin());
    out.append(text.substr(0, plain));
    text.remove_prefix(plain);
    if (text.empty()) break;
    const bool is_ascii = byte_at(text, 0) < 0x80;
    const std::size_t length = is_ascii ? 1 : utf8_length(text);
    if (length == 0) break;
    if (is_ascii) {
      append_escaped(out, text.front());
    } else {
      out.append(text.substr(0, length));
    }
    text.remove_prefix(length);
  }
  return text;
}

void begin_field(std::string& out, std::string_view name) { out.append("\"").append(name).append("\":\""); }

void append_base64(std::string& out, std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t taken = std::min<std::size_t>(bytes.size(), 3);
    std::uint32_t bits = 0;
    for (std::size_t i = 0; i < 3; ++i)
      bits = bits << 8 | (i < taken ? byte_at(bytes, i) : 0);
    for (std::size_t i = 0; i < 4; ++i)
      out.push_back(i <= taken ? kBase64Digits[bits >> (18 - 6 * i) & 63] : '=');
    bytes.remove_prefix(taken);
  }
}

}  // namespace

void append_text(std::string& out, std::string_view text) {
  out.push_back('"');
  for (text = append_utf8(out, text); !text.empty(); text = append_utf8(out, text.substr(1)))
    out.append("\xef\xbf\xbd");
  out.push_back('"');
}

void append_text_field(std::string& out, std::string_view name, std::string_view text) {
  append_text(out.append("\"").append(name).append("\":"), text);
}

void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes) {
  const std::size_t begin = out.size();
  begin_field(out, name);
  const bool is_text = append_utf8(out, bytes).empty();
  // A control character takes six bytes. So a large value of zeros would not fit into a batch as text.
  if (!is_text || out.size() - begin > bytes.size() / 3 * 4 + kMostExtraBytes) {
    out.resize(begin);
    begin_field(out, std::string(name) + "64");
    append_base64(out, bytes);
  }
  out.push_back('"');
}

std::optional<std::string> decode_base64(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  text.remove_suffix(padding);
  std::string bytes;
  bytes.reserve(text.size() / 4 * 3 + 2);
  std::uint32_t bits = 0;
  unsigned count = 0;  // how many of the lowest bits of `bits` are not written yet
  for (const char digit : text) {
    const std::uint8_t value = kBase64Values[static_cast<unsigned char>(digit)];
    if (value == kNoDigit) return std::nullopt;
    bits = bits << 6 | value;
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes.push_back(static_cast<char>(bits >> count & 0xff));
  }
  const bool has_stray_bits = (bits & ((1U << count) - 1)) != 0;
  return has_stray_bits ? std::nullopt : std::optional(std::move(bytes));
}

std::uint32_t extend_export_checksum(std::uint32_t checksum, std::string_view bytes) noexcept {
  return base::extend_crc32c(checksum, bytes);
}

void append_export_header(std::string& out, std::string_view cluster, std::int64_t time_ms, std::string_view prefix) {
  append_text_field(out.append(R"({"dht_export":1,)"), "cluster", cluster);
  append_bytes_field(out.append(fmt::format(R"(,"time_ms":{},)", time_ms)), "prefix", prefix);
  out.append("}\n");
}

void append_export_footer(std::string& out, std::uint64_t count, std::uint32_t checksum) {
  out.append(fmt::format("{{\"count\":{},\"crc32c\":\"{:08x}\"}}\n", count, checksum));
}

}  // namespace dht
