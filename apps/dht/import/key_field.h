// Functions that find the key field among the fields or columns of a record, and list these for the user.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace dht_tool {

using FieldNames = std::span<const std::string_view>;

/// Returns the position of the first name that equals `key_field`, or else of the only one that differs in letter case.
std::optional<std::size_t> find_key_field(FieldNames names, std::string_view key_field);

/// Returns the position of a name such as "id".
std::optional<std::size_t> find_usual_key_field(FieldNames names);

/// Returns a name that is there twice. Ignores empty names.
std::optional<std::string_view> find_repeated_name(FieldNames names);

/// Such as "'id', 'email' and 'plan'".
std::string list_field_names(FieldNames names);

}  // namespace dht_tool
