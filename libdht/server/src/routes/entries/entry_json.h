// The JSON of entries in listings and batches.
//
// Thread rule: a pure function.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include <dht/table.h>
#include <dht/types.h>

namespace dhtd {

/// Appends `"version":"123"`, and `,"ttl":12.5` if the entry ends. A version is a string, because JavaScript rounds
/// large numbers.
void append_version_fields(std::string& out, dht::Version version, std::optional<std::chrono::milliseconds> ttl);

/// Appends the key, the fields of `append_version_fields`, and the value if `with_value` is set.
void append_entry_fields(std::string& out, const dht::ListedEntry& listed, bool with_value);

/// Appends the fields of an entry in an export, and ends the line. `now_ms` counts from 1970.
void append_exported_fields(std::string& out, const dht::ListedEntry& listed, std::int64_t now_ms);

}  // namespace dhtd
