// split_inline_command: cuts a typed line such as `SET greeting "good\tday"` into words.
//
// Thread rule: a pure function.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dhtd::redis {

/// Text in double quotes may have escapes such as \n and \x41. Text in single quotes has only the escape \'. Returns
/// nullopt if a quote is not closed, or if no blank follows the closing quote.
std::optional<std::vector<std::string>> split_inline_command(std::string_view line);

}  // namespace dhtd::redis
