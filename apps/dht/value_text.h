// Shows values to people. A collection appears with its elements, and not as its stored bytes.
//
// Thread rule: plain functions.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dht_tool {

/// Like `printable`, but a pipe gets bytes that are not UTF-8 as they are.
std::string bytes_as_line(std::string_view bytes);
/// Such as `(hash) name=Anna, visits=3`. A string is as in `printable`.
std::string value_as_line(std::string_view value);
/// The fields of a stream's entry, such as `user=7, action=login`.
std::string fields_as_line(const std::vector<std::pair<std::string, std::string>>& fields);
/// The titles of a table of a collection. `type` is as in a summary.
std::vector<std::string> titles_of_table(std::string_view type);
/// Returns false, and prints nothing, if the value is a string.
bool print_as_table(std::string_view value);

}  // namespace dht_tool
