// Entity tags: an entry's version in quotes, and the conditions `If-Match` and `If-None-Match` (RFC 9110, 13.1).
//
// Thread rule: pure functions.
#pragma once

#include <optional>
#include <string_view>
#include <variant>

#include <dht/entry.h>

#include "http/failure.h"
#include "http/request.h"

namespace dhtd {

/// Returns the version in a tag such as `"123"`; nullopt for any other text and for weak tags.
std::optional<dht::Version> parse_etag(std::string_view tag) noexcept;

/// Returns the version that a client knows which waits for a change: `"123"`, or `"0"` if the key does not exist. A
/// weak tag counts, too, because some proxies weaken tags. Returns nullopt for any other text.
std::optional<dht::Version> parse_known_version(std::string_view if_none_match) noexcept;

/// True if `if_none_match` contains the tag of this version: the client already has the entry. The weak tag `W/"123"`
/// counts, too, and `*` stands for every version. Version zero means that there is no entry.
bool is_known_to_reader(std::string_view if_none_match, dht::Version version) noexcept;

/// True if the request has an empty `If-Match` or `If-None-Match`. The caller refuses such a request: the client
/// probably meant a condition.
bool has_empty_condition(const http::Request& request) noexcept;

/// Returns the precondition of a write. Returns a failure with status 412 if no entry can meet the condition, and with
/// status 400 if the condition is not valid for a write.
std::variant<dht::Precondition, http::HttpFailure> write_precondition(const http::Request& request);

}  // namespace dhtd
