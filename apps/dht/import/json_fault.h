// Functions that explain why a text is no JSON, for error messages. simdjson's DOM parser tells no position.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <string_view>

namespace dht_tool {

/// Returns the offset of the first token that is malformed or misplaced, or zero if there is none.
std::size_t find_json_fault(std::string_view text);

/// True if the text begins with a comment or a Markdown fence, or if a later line begins as JSON does.
bool has_text_above_json(std::string_view text);

}  // namespace dht_tool
