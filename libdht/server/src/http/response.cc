#include "http/response.h"

#include <charconv>
#include <cstring>

#include "base/assert.h"
#include "http/decimal.h"

namespace dhtd::http {
namespace {

std::string_view status_line(unsigned status) noexcept {
  switch (status) {
    case 200:
      return "HTTP/1.1 200 OK\r\n";
    case 201:
      return "HTTP/1.1 201 Created\r\n";
    case 204:
      return "HTTP/1.1 204 No Content\r\n";
    case 302:
      return "HTTP/1.1 302 Found\r\n";
    case 304:
      return "HTTP/1.1 304 Not Modified\r\n";
    case 400:
      return "HTTP/1.1 400 Bad Request\r\n";
    case 401:
      return "HTTP/1.1 401 Unauthorized\r\n";
    case 403:
      return "HTTP/1.1 403 Forbidden\r\n";
    case 404:
      return "HTTP/1.1 404 Not Found\r\n";
    case 405:
      return "HTTP/1.1 405 Method Not Allowed\r\n";
    case 408:
      return "HTTP/1.1 408 Request Timeout\r\n";
    case 409:
      return "HTTP/1.1 409 Conflict\r\n";
    case 412:
      return "HTTP/1.1 412 Precondition Failed\r\n";
    case 413:
      return "HTTP/1.1 413 Content Too Large\r\n";
    case 414:
      return "HTTP/1.1 414 URI Too Long\r\n";
    case 415:
      return "HTTP/1.1 415 Unsupported Media Type\r\n";
    case 417:
      return "HTTP/1.1 417 Expectation Failed\r\n";
    case 426:
      return "HTTP/1.1 426 Upgrade Required\r\n";
    case 431:
      return "HTTP/1.1 431 Request Header Fields Too Large\r\n";
    case 500:
      return "HTTP/1.1 500 Internal Server Error\r\n";
    case 501:
      return "HTTP/1.1 501 Not Implemented\r\n";
    case 503:
      return "HTTP/1.1 503 Service Unavailable\r\n";
    case 504:
      return "HTTP/1.1 504 Gateway Timeout\r\n";
    case 505:
      return "HTTP/1.1 505 HTTP Version Not Supported\r\n";
    case 507:
      return "HTTP/1.1 507 Insufficient Storage\r\n";
    default:
      return {};  // only the routes of a program have other statuses
  }
}

std::string_view type_lines(ContentType type) noexcept {
  switch (type) {
    case ContentType::none:
      return {};
    case ContentType::bytes:
      return "Content-Type: application/octet-stream\r\nX-Content-Type-Options: nosniff\r\n";
    case ContentType::text:
      return "Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n";
    case ContentType::json:
      return "Content-Type: application/json\r\n";
    case ContentType::metrics:
      return "Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n";
    case ContentType::event_stream:
      return "Content-Type: text/event-stream; charset=utf-8\r\n";
    case ContentType::json_lines:
      return "Content-Type: application/x-ndjson; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n";
  }
  return {};
}

void append_number(std::string& out, std::uint64_t number, int base = 10) {
  char digits[20];
  const auto end = std::to_chars(digits, digits + sizeof digits, number, base).ptr;
  out.append(digits, static_cast<std::size_t>(end - digits));
}

/// Copies `text` to `at`, and returns the end of the copy. Inlined, a literal takes a few moves.
[[gnu::always_inline]] inline char* put_text(char* at, std::string_view text) noexcept {
  if (!text.empty()) std::memcpy(at, text.data(), text.size());
  return at + text.size();
}

std::string_view connection_line(RequestTag tag) noexcept {
  if (tag.close) return "Connection: close\r\n";
  if (tag.http_1_0) return "Connection: keep-alive\r\n";
  return {};
}

}  // namespace

void append_response(std::string& out, const Response& response, RequestTag tag, std::string_view date_line) {
  using namespace std::string_view_literals;
  // The short lines are collected here, because each append to a string costs more than this copy.
  char head[384];
  constexpr std::size_t kOtherLinesBytes = 120 + 3 * kMostDecimalDigits;  // at most
  const std::string_view first_line = status_line(response.status);
  const std::string_view type = type_lines(response.type);
  DHT_ASSERT(first_line.size() + date_line.size() + type.size() + kOtherLinesBytes <= sizeof head);
  char* at = put_text(head, first_line);
  if (first_line.empty()) at = put_text(write_decimal(put_text(at, "HTTP/1.1 "sv), response.status), " \r\n"sv);
  at = put_text(at, date_line);
  if (!type.empty()) at = put_text(put_text(at, type), kNoCache);
  if (response.etag != 0) at = put_text(write_decimal(put_text(at, "ETag: \""sv), response.etag), "\"\r\n"sv);
  at = put_text(at, connection_line(tag));
  // Answers with status 204 and 304 have no body, and no Content-Length. With status 304 it would be the length of the
  // answer with status 200 (RFC 9110, 8.6).
  const bool has_body = response.status != 204 && response.status != 304;
  const std::uint64_t length = response.body.size() + response.omitted_bytes;
  if (has_body && length != kUnknownBodyBytes)
    at = put_text(write_decimal(put_text(at, "Content-Length: "sv), length), "\r\n"sv);
  if (response.extra_headers.empty()) at = put_text(at, "\r\n"sv);

  const auto head_bytes = static_cast<std::size_t>(at - head);
  const std::size_t body_bytes = has_body && !tag.head ? response.body.size() : 0;
  const std::size_t most_bytes = head_bytes + response.extra_headers.size() + 2 + body_bytes;
  if (out.empty() && out.capacity() < most_bytes) out.reserve(most_bytes);
  out.append(head, head_bytes);
  if (!response.extra_headers.empty()) out.append(response.extra_headers).append("\r\n");
  if (body_bytes != 0) out.append(response.body.data(), body_bytes);
}

unsigned status_in(std::string_view answer) noexcept {
  const auto digit = [answer](std::size_t index) {
    return static_cast<unsigned>(answer[sizeof "HTTP/1.1" + index] - '0');
  };
  return digit(0) * 100 + digit(1) * 10 + digit(2);
}

void append_stream_head(std::string& out, ContentType type, RequestTag tag, std::string_view date_line) {
  out.append(status_line(200));
  out.append(date_line).append(type_lines(type)).append(kNoCache);
  // Otherwise nginx keeps events until its buffer is full.
  if (type == ContentType::json_lines || type == ContentType::event_stream) out.append("X-Accel-Buffering: no\r\n");
  out.append(connection_line(tag));
  if (!tag.http_1_0) out.append("Transfer-Encoding: chunked\r\n");
  out.append("\r\n");
}

void append_stream_piece(std::string& out, std::string_view piece, RequestTag tag) {
  if (piece.empty() || tag.head) return;  // a chunk of length zero would end the body
  if (tag.http_1_0) {
    out.append(piece);
    return;
  }
  append_number(out, piece.size(), 16);
  out.append("\r\n");
  out.append(piece);
  out.append("\r\n");
}

void append_stream_end(std::string& out, RequestTag tag) {
  if (!tag.http_1_0 && !tag.head) out.append("0\r\n\r\n");
}

}  // namespace dhtd::http
