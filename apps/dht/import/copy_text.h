// Functions for the text that PostgreSQL's COPY and `mysql --batch` write: fields with tabs between them, and
// backslash escapes instead of quotes.
//
// Thread rule: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dht_tool {

/// A whole field with this text is NULL.
inline constexpr std::string_view kCopyNull = "\\N";

/// Returns the text that a field stands for, which is empty for NULL. Returns nullopt if the field has a backslash that
/// neither program would write.
std::optional<std::string> decode_copy_field(std::string_view field);

}  // namespace dht_tool
