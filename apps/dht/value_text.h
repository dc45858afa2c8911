// Shows values to people. A hash or set appears with its fields or members, and not as its stored bytes.
//
// Thread rule: plain functions.
#pragma once

#include <string>
#include <string_view>

namespace dht_tool {

/// Like `printable`, but a pipe gets bytes that are not UTF-8 as they are.
std::string bytes_as_line(std::string_view bytes);
/// Such as `(hash) name=Anna, visits=3`. A string is as in `printable`.
std::string value_as_line(std::string_view value);
/// Returns false, and prints nothing, if the value is a string.
bool print_as_table(std::string_view value);

}  // namespace dht_tool
