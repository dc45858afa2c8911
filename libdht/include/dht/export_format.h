// Functions for programs that read or write exports, or the lines of `POST /batch`. JSON strings are UTF-8, so other
// bytes are written in base64, into a field with another name: `"key64"` and not `"key"`.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dht {

/// Appends `"TEXT"`. Each byte of `text` that is not UTF-8 becomes a question mark in a diamond, U+FFFD.
void append_text(std::string& out, std::string_view text);
/// Appends `"NAME":"TEXT"`, with the text as in `append_text`.
void append_text_field(std::string& out, std::string_view name, std::string_view text);

/// Appends `"NAME":"TEXT"`, or `"NAME64":"BASE64"` if `bytes` is not UTF-8. So no byte is lost. Also uses base64 for
/// a long text that needs very many escapes.
void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes);

/// Decodes base64 with padding (RFC 4648, 4). Returns nullopt if `text` is malformed.
std::optional<std::string> decode_base64(std::string_view text);

/// Continues the checksum of an export (CRC32C). `checksum` is that of the earlier bytes, or zero if there are none.
std::uint32_t extend_export_checksum(std::uint32_t checksum, std::string_view bytes) noexcept;

/// Append the first and the last line of an export. `checksum` covers all lines before the last.
void append_export_header(std::string& out, std::string_view cluster, std::int64_t time_ms, std::string_view prefix);
void append_export_footer(std::string& out, std::uint64_t count, std::uint32_t checksum);

}  // namespace dht
