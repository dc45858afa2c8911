// The JSON of entries in listings and batches.
//
// Thread rule: a pure function.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include <dht/collections.h>
#include <dht/table.h>
#include <dht/types.h>

#include "model/tree/head.h"

namespace dhtd {

/// Appends `"version":"123"`, and `,"ttl":12.5` if the entry ends. A version is a string, because JavaScript rounds
/// large numbers.
void append_version_fields(std::string& out, dht::Version version, std::optional<std::chrono::milliseconds> ttl);

/// Appends the key, the fields of `append_version_fields`, and the value if `with_value` is set.
void append_entry_fields(std::string& out, const dht::ListedEntry& listed, bool with_value);

/// The same, but a large collection that came as its summary has the field `summary` in place of the value.
void append_listed_fields(std::string& out, const dht::ListedEntry& listed, bool with_value);

/// Such as `{"type":"hash","elements":2,"bytes":40}`.
std::string summary_to_json(const dht::CollectionSummary& summary, bool is_incomplete = false);
std::string summary_to_json(const dht::base::Head& head);

/// Appends the fields of an entry in an export, and ends the line. `now_ms` counts from 1970.
void append_exported_fields(std::string& out, const dht::ListedEntry& listed, std::int64_t now_ms);

}  // namespace dhtd
