// HttpRoute: a path that a program adds to the HTTP API of its dht::Server. Responses are not streamed, and a handler
// sees no trailers. The metrics count these requests as the operation `other`.
//
// Thread rule: handlers run on the server's threads, several at once, and must not block. So use the forms of Table
// that take a handler; the blocking forms fail with Errc::would_deadlock.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/function.h>
#include <dht/table.h>

namespace dht {

/// The views are valid only during the handler's call.
struct HttpRequest {
  std::string_view path;  ///< percent-decoded
  /// The text after the `?`, still percent-encoded. Each `+` is `%20` here, unless `--query-plus` is `plus`.
  std::string_view query{};
  std::string_view body{};  ///< at most `ServerOptions::max_value_bytes`
  /// Like `Server::table`, with the role and the prefix of the client's token. Use it only in
  /// the route's handler and in the handlers of its own operations. Other threads use `Server::table`.
  Table& table;
  std::string_view token_name{};    ///< empty if the client has no token
  std::string_view key_prefix{};    ///< of the keys that the token may use; `Server::table` does not check it
  std::string_view header_lines{};  ///< all header fields, each in the form "Name: value\r\n"; see `header`

  /// Returns the decoded value of a query parameter; nullopt if it is missing, repeated or malformed.
  std::optional<std::string> parameter(std::string_view name) const;
  /// Returns the value of a header field, without surrounding blanks; nullopt if the field is missing. The case of
  /// `name` does not matter. The values of a repeated field are joined by ", ".
  std::optional<std::string> header(std::string_view name) const;
};

struct HttpResponse {
  unsigned status = 200;  ///< 200 to 599
  std::string content_type = "text/plain; charset=utf-8";
  std::string body{};
  /// Further header fields. The server itself sets Content-Length, Transfer-Encoding and Connection.
  std::vector<std::pair<std::string, std::string>> headers{};
};

/// Answers the request. Call it once, from any thread, during the handler's call or later. It does nothing if the
/// client or the server is gone. The client gets status 500 if the responder is destroyed without a call, if the
/// handler throws before the call, or if the response is no valid HTTP. The log has the cause of an exception.
/// The request's connection counts toward `ServerOptions::max_connections` until the responder is called or destroyed,
/// even if the client is gone. So limit the time for which a route waits.
using HttpResponder = Function<void(HttpResponse)>;

/// The roles of tokens. `anyone` admits every client, also without a token and from other machines. `write` and
/// `observe` both include `read`, but not each other, and `operate` includes all roles. So the values are not ranks.
enum class HttpRole : std::uint8_t { anyone, read, write, operate, observe };

struct HttpRoute {
  std::string method = "GET";  ///< GET, PUT, POST or DELETE. A route for GET also answers HEAD
  /// Such as "/hello". A path other than "/" that ends with a slash also takes all paths below it. Of the routes that
  /// take the method, the longest path wins, and a program's route wins over a built-in one. Paths below /db/, /kv/ and
  /// /dht/ are reserved.
  std::string path{};
  std::function<void(const HttpRequest&, HttpResponder)> handler{};
  std::optional<HttpRole> role{};  ///< the role that a client needs; by default `read` for GET, otherwise `write`
};

}  // namespace dht
