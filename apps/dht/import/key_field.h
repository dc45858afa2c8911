// Functions that find the key field among the fields or columns of a record, and tell the user how to choose one.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "import/record_options.h"

namespace dht_tool {

using FieldNames = std::span<const std::string_view>;

/// Returns the position of the first name that equals `key_field`, or else of the only one that differs in letter case.
std::optional<std::size_t> find_key_field(FieldNames names, std::string_view key_field);

/// Returns a name that is there twice. Ignores empty names.
std::optional<std::string_view> find_repeated_name(FieldNames names);

/// Such as "'id', 'email' and 'plan'".
std::string list_field_names(FieldNames names);

/// Returns sentences with a command that imports the records. As in all faults of a file, the last point is missing.
std::string advise_key_field(FieldNames names, const RecordOptions& options);

}  // namespace dht_tool
