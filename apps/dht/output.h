// Functions that format and print text for people. Results go to the standard output, notices to the standard error.
//
// Thread rule: plain functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dht_tool {

// These three escape the characters that could control a terminal, in a way that keeps JSON valid.
void print_line(std::string line);
void print_notice(std::string_view line);

using TableRows = std::vector<std::vector<std::string>>;
/// `alignment` has `<` (left) or `>` (right) for each column.
std::vector<std::string> format_table(std::string_view alignment, TableRows rows);
void print_table(std::string_view alignment, TableRows rows);

/// Replaces control characters, backslashes and bytes that are not UTF-8 by `\xHH`, so that a key takes one line and
/// cannot control a terminal.
std::string printable(std::string_view bytes);
/// Cuts UTF-8 after `most` characters, and marks the cut.
std::string shortened(std::string text, std::size_t most);
/// Such as "1 entry" or "2 entries".
std::string counted(std::uint64_t count, std::string_view singular, std::string_view plural);
/// Such as "a, b and c". A long list ends with the number of the omitted items.
std::string listed(std::vector<std::string> items);

}  // namespace dht_tool
