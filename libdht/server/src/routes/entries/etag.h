// Entity tags: an entry's version in quotes, and the conditions `If-Match` and `If-None-Match` (RFC 9110, 13.1).
//
// Thread rule: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <dht/entry.h>

#include "http/failure.h"
#include "http/request.h"

namespace dhtd {

/// Returns the version in a tag such as `"123"`; nullopt for any other text and for weak tags.
std::optional<dht::Version> parse_etag(std::string_view tag) noexcept;

/// Returns the version that a client knows which waits for a change: `"123"`, or `"0"` if the key does not exist. A
/// weak tag counts, too, because some proxies weaken tags. Returns nullopt for any other text.
std::optional<dht::Version> parse_known_version(std::string_view if_none_match) noexcept;

/// The conditions of a request, kept beyond its handler's call. A field that the request lacks is empty.
struct EntityConditions {
  explicit EntityConditions(const http::Request& request)
      : if_match(request.field(http::Field::if_match).value_or("")),
        if_none_match(request.field(http::Field::if_none_match).value_or("")) {}

  // Version zero means that there is no entry.

  /// True if there is no `If-Match`, or if it has `*` or the strong tag of this version.
  bool does_match(dht::Version version) const noexcept;
  /// True if `If-None-Match` has `*`, or the strong or weak tag of this version: the client already has the entry.
  bool is_known(dht::Version version) const noexcept;
  /// Returns the precondition of a write, if one can express the conditions.
  std::optional<dht::Precondition> as_precondition() const;
  /// Returns the precondition of a write after a read has found `version`, or nullopt if the conditions do not hold.
  /// One read is enough, because no later version can be among the client's tags.
  std::optional<dht::Precondition> precondition_at(dht::Version version) const;
  /// True if both fields are `*`, a list of tags in quotes, or absent.
  bool is_well_formed() const noexcept;
  /// The response if the conditions do not hold.
  http::HttpFailure failure() const;

  std::string if_match;
  std::string if_none_match;
};

/// True if the request has an empty `If-Match` or `If-None-Match`. The caller refuses such a request: the client
/// probably meant a condition.
bool has_empty_condition(const http::Request& request) noexcept;

}  // namespace dhtd
