// Small functions on the text of HTTP: letter case, blanks, comma-separated lists.
//
// Thread rule: pure functions.
#pragma once

#include <string_view>

#include "base/letter_case.h"

namespace dhtd::http {

using dht::base::equal_ignoring_case;
using dht::base::to_lower;

/// Removes spaces and tabs at both ends.
std::string_view trim(std::string_view text) noexcept;

/// Removes the first item from a comma-separated list, and returns it trimmed.
std::string_view take_item(std::string_view& list) noexcept;

/// True if one item of the list is `token`, in any letter case.
bool list_contains(std::string_view list, std::string_view token) noexcept;

}  // namespace dhtd::http
