// The elements of a hash, set or sorted set: `/kv/KEY` with one of kElementSelectors (element_request.h).
//
// Thread rule: may be called from many threads at once.
#pragma once

#include <cstddef>
#include <string_view>

#include "admin/cluster_admin.h"
#include "http/request.h"
#include "http/responder.h"

namespace dhtd {

/// The client may use `key`. `admin` must outlive the request.
void serve_elements(std::string_view key, const ClusterAdmin& admin, std::size_t max_value_bytes,
                    const http::Request& request, http::Responder responder);

}  // namespace dhtd
