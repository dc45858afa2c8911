// The fields of a hash and the members of a set: `/kv/KEY` with `field=NAME`, `member=NAME`, `fields` or `members`.
//
// Thread rule: may be called from many threads at once.
#pragma once

#include <cstddef>
#include <string_view>

#include "admin/cluster_admin.h"
#include "http/request.h"
#include "http/responder.h"

namespace dhtd {

/// True if the query has one of the four parameters.
bool asks_for_elements(std::string_view query) noexcept;
/// The client may use `key`. `admin` must outlive the request.
void serve_elements(std::string_view key, const ClusterAdmin& admin, std::size_t max_value_bytes,
                    const http::Request& request, http::Responder responder);

}  // namespace dhtd
