// PathMethods: the HTTP methods that a path takes. The router refuses all other methods except OPTIONS. The answers to
// OPTIONS and to refused methods list the methods that the path takes.
//
// Thread rule: a plain value and pure functions.
#pragma once

#include "http/request.h"
#include "http/responder.h"

namespace dhtd {

struct PathMethods {
  static constexpr unsigned set_of(auto... methods) noexcept {
    return (0u | ... | (1u << static_cast<unsigned>(methods)));
  }

  unsigned reads = 0;     ///< web pages of other sites may use these methods, since they cannot see the answer
  unsigned changes = 0;   ///< web pages of other sites must not use these methods
  bool any_host = false;  ///< the Host field of a request is not checked

  constexpr bool takes(http::Method method) const noexcept { return ((reads | changes) & set_of(method)) != 0; }
  /// Returns false for OPTIONS and the methods in `reads`. All other methods count as changes, even if they are in no
  /// list.
  constexpr bool may_change(http::Method method) const noexcept {
    return method != http::Method::options && (reads & set_of(method)) == 0;
  }
};

/// Answers an OPTIONS request. The answer has no CORS fields, so it permits nothing to a web page of another site.
void send_methods(http::Responder& responder, const PathMethods& methods);
/// Answers a request whose method the path does not take.
void send_method_not_allowed(http::Responder& responder, const PathMethods& methods);

}  // namespace dhtd
