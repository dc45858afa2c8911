// Small functions on the text of HTTP: letter case, blanks, comma-separated lists.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <string_view>

namespace dhtd::http {

/// True if both texts are equal. Ignores the case of ASCII letters only, as HTTP does.
bool equal_ignoring_case(std::string_view a, std::string_view b) noexcept;

std::string to_lower(std::string_view text);

/// Removes spaces and tabs at both ends.
std::string_view trim(std::string_view text) noexcept;

/// Removes the first item from a comma-separated list, and returns it trimmed.
std::string_view take_item(std::string_view& list) noexcept;

/// True if one item of the list is `token`, in any letter case.
bool list_contains(std::string_view list, std::string_view token) noexcept;

}  // namespace dhtd::http
