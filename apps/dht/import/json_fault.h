// Functions that explain why a text is no JSON, for error messages. simdjson's DOM parser tells no position.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

namespace dht_tool {

/// Returns the number of lines above the first token that is malformed or misplaced, or zero if there is no such token.
std::uint64_t count_lines_above_json_fault(std::string_view text);

/// True if the text begins with a comment or a Markdown fence, or if a later line begins as JSON does.
bool has_text_above_json(std::string_view text);

}  // namespace dht_tool
