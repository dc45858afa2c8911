// The checks of the values on the command line. As CLI11 expects, each returns an error message, or an empty text if
// the value is valid.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <string_view>

namespace dht_tool {

std::string check_not_empty(const std::string& text);
std::string check_ascii(const std::string& text);
std::string check_address(const std::string& text);
std::string check_version(const std::string& text);
std::string check_seconds(const std::string& text);
std::string check_lock_ttl(const std::string& text);
std::string check_lock_hold(const std::string& text);
std::string check_time(const std::string& text);
std::string check_not_negative(const std::string& text);

/// Turns a count or a time, as people type it, into a plain decimal number. Leaves any other text to the checks.
std::string normalize(std::string_view value_name, std::string text);

}  // namespace dht_tool
