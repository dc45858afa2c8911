// Request: one parsed HTTP request, as handlers see it.
//
// Thread rule: a plain value made of views into the input; valid only during the handler's call. A handler that answers
// later must copy the parts that it still needs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "access/access_control.h"

namespace dhtd {
struct Route;
}

namespace dhtd::http {

class WriteQueue;

enum class Method : std::uint8_t { get, head, put, post, del, patch, options, other };

constexpr bool is_read(Method method) noexcept { return method == Method::get || method == Method::head; }

/// The header fields that dhtd uses. All others are ignored.
enum class Field : std::uint8_t {
  accept,
  authorization,
  connection,
  content_encoding,
  content_range,
  expect,
  host,
  if_match,
  if_none_match,
  last_event_id,
  origin,
  sec_fetch_site,
  transfer_encoding,
  upgrade,
  user_agent,
};
inline constexpr std::size_t kFields = 15;

struct Request {
  Method method = Method::get;
  bool http_1_0 = false;
  bool keep_alive = true;
  bool is_last = false;     ///< the client has announced that this request is its last, and the whole body was read
  bool has_length = false;  ///< it has a Content-Length, even one of zero
  access::Account* account = nullptr;            ///< set by the session; stays valid after the handler's call
  const access::ClientOrigin* origin = nullptr;  ///< set by the session
  const Route* route = nullptr;                  ///< set by the session: see RequestKind
  WriteQueue* write_queue = nullptr;             ///< set by the session
  std::string_view path;                         ///< still percent-encoded
  std::string_view query;                        ///< the text after the `?`, still percent-encoded
  std::optional<access::Database> database;      ///< set by the router for `?db=N`; `account` is then in it
  std::string_view body;
  std::string* body_copy = nullptr;                ///< the memory of `body` if it is a copy: see `take_body`
  std::uint16_t present = 0;                       ///< one bit per Field, set if the request has the field
  std::array<std::string_view, kFields> fields{};  ///< values without surrounding blanks; valid only if `present`
  /// All header fields, for `dht::HttpRequest`. May be empty without `Limits::keeps_header_lines`.
  std::string_view header_lines;

  /// Returns the value of a header field; nullopt if the request does not have the field. An empty field gives an empty
  /// text.
  std::optional<std::string_view> field(Field name) const noexcept {
    const auto index = static_cast<unsigned>(name);
    if ((present & (1u << index)) == 0) return std::nullopt;
    return fields[index];
  }

  /// True if a listing must leave the keys of the other databases out.
  bool hides_reserved_keys() const noexcept { return database == access::Database(); }
  std::string client_name() const { return account->client_name(origin->address); }
  /// Returns the body, for a handler that needs it after its call. A large body is moved, so `body` is then invalid.
  std::string take_body() const { return body_copy == nullptr ? std::string(body) : std::move(*body_copy); }
};

}  // namespace dhtd::http
