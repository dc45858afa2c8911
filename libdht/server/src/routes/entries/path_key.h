// The key at the end of a request's path.
//
// Thread rule: may be called from any thread.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "access/account.h"
#include "admin/cluster_admin.h"
#include "http/limits.h"
#include "http/request.h"
#include "http/target.h"
#include "routes/table_errors.h"

namespace dhtd {

struct KeyRouteParts {
  const ClusterAdmin& admin;
  const http::Limits& limits;
  access::AuditLog& audit;
};

/// Decodes the path after its first `prefix_bytes`. The result may refer to `space`.
inline std::expected<std::string_view, http::HttpFailure> checked_key(const http::Request& request,
                                                                      std::size_t prefix_bytes,
                                                                      const KeyRouteParts& parts, std::string& space) {
  const auto refuse = [](http::HttpFailure failure) { return std::unexpected(std::move(failure)); };
  const auto key = http::percent_decode(request.path.substr(prefix_bytes), space);
  if (!key) return refuse({400, "bad_request", "A % in the key is not followed by two hexadecimal digits."});
  if (key->empty()) return refuse({400, "bad_request", "The key is empty."});
  if (key->size() > parts.limits.max_key_bytes) {
    return refuse(
        {414, "key_too_long",
         fmt::format("The key is over the limit of {} bytes (option --max-key-bytes).", parts.limits.max_key_bytes)});
  }
  // The account's table would refuse the key, too, but cannot log the client's address.
  if (!request.account->may_use(*key)) {
    parts.audit.log_refusal(access::RefusalReason::prefix, request.client_name(), request.path.substr(0, prefix_bytes));
    return refuse(describe_table_error(dht::Errc::access_denied, parts.admin));
  }
  return *key;
}

}  // namespace dhtd
