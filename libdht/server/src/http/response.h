// Response: one answer, and the functions that write answers as HTTP.
//
// Thread rule: plain values. The views in a Response must stay valid until the function that takes the Response
// returns.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <dht/types.h>

#include "http/failure.h"

namespace dhtd::http {

enum class ContentType : std::uint8_t { none, bytes, text, json, json_lines, metrics, event_stream };

inline constexpr std::uint64_t kUnknownBodyBytes = UINT64_MAX;

struct Response {
  unsigned status = 200;
  ContentType type = ContentType::none;
  dht::Version etag = 0;           ///< the version of the entry; 0: no ETag field
  std::string_view extra_headers;  ///< complete lines, each with CR LF at its end
  std::string_view body;
  /// Only for a HEAD: the size of a body that is not at hand, or kUnknownBodyBytes.
  std::uint64_t omitted_bytes = 0;
};

/// Identifies the request that an answer belongs to, and says how the answer must be written.
struct RequestTag {
  std::uint64_t number = 0;  ///< the position of the request in its connection, from 0
  bool head = false;         ///< the request is a HEAD: the answer has no body
  bool http_1_0 = false;
  bool close = false;  ///< the connection ends after this answer

  bool operator==(const RequestTag&) const = default;
};

/// Entries change at any time, so a cache must ask again before it uses an answer. Every answer with a ContentType has
/// this line.
inline constexpr std::string_view kNoCache = "Cache-Control: no-cache\r\n";

void append_response(std::string& out, const Response& response, RequestTag tag, std::string_view date_line = {});
/// Returns the status of an answer that `append_response` has written.
unsigned status_in(std::string_view answer) noexcept;
/// Appends the head of an answer of unknown length. The body is sent in chunks. An HTTP/1.0 body ends when the
/// connection ends.
void append_stream_head(std::string& out, ContentType type, RequestTag tag, std::string_view date_line = {});
/// Appends a piece of a streamed body. An empty piece adds nothing.
void append_stream_piece(std::string& out, std::string_view piece, RequestTag tag);
void append_stream_end(std::string& out, RequestTag tag);

}  // namespace dhtd::http
