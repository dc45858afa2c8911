// HttpFailure: the error that a client gets for its request.
//
// Thread rule: a plain value.
#pragma once

#include <string>
#include <string_view>

namespace dhtd::http {

struct HttpFailure {
  unsigned status = 400;
  std::string_view code;  ///< for programs: short, and never changed. Must be a string literal
  std::string message;    ///< for people: a sentence
};

/// The error for a new client when the node has too many connections.
HttpFailure too_many_connections();
/// The error for a large request, or a large answer, that is more than the connection's fair share of memory.
HttpFailure no_request_memory();
/// A header field for answers with status 503: the client may try again after one second.
inline constexpr std::string_view kTryAgainSoon = "Retry-After: 1\r\n";

/// Returns `{"error": CODE, "message": SENTENCE}`. Replaces bytes of the message that are not UTF-8.
std::string to_json(const HttpFailure& failure);

}  // namespace dhtd::http
