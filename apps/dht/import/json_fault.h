// Functions that explain why a text is no JSON, for error messages. simdjson's DOM parser tells no position.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

namespace dht_tool {

struct JsonFault {
  std::uint64_t lines_above = 0;
  std::string_view cause{};  ///< empty unless the mistake is a common one
};

/// Describes the first token that is malformed or misplaced. Returns the defaults if there is no such token.
JsonFault find_json_fault(std::string_view text);

/// True if the text begins with a comment or a Markdown fence, or if a later line begins as JSON does.
bool has_text_above_json(std::string_view text);

}  // namespace dht_tool
