// Authorization: gives a connection's Login the token of each request: `Bearer TOKEN` (RFC 6750), or `Basic` with the
// token's name and the token (RFC 7617). No request inherits the token of an earlier one, because a proxy sends the
// requests of many clients over one connection.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <string>

#include "access/login.h"
#include "http/request.h"

namespace dhtd::http {

class Authorization {
 public:
  explicit Authorization(access::Login& login) noexcept : login_(login) {}

  /// Sets `request.account` and `request.origin`.
  void authenticate(Request& request);
  /// True if the last request was authenticated, or if this client needs no token.
  bool is_authenticated() { return login_.account().is_authenticated(); }

 private:
  void present(std::string_view field);

  access::Login& login_;
  std::string last_field_;  ///< the last Authorization field; a repeated field is not hashed again
};

}  // namespace dhtd::http
