// send_export: answers `GET /dht/export` with a header, a line for each entry, and a trailer with their count and a
// checksum. libdht/doc/reference/tool.md describes the format. The export is sent page by page as the client reads.
// With `salvage` it has only what this node can read of the partitions of which it is the primary.
//
// Thread rule: call it on the connection's thread, inside RequestHandler::handle.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "admin/cluster_admin.h"
#include "http/limits.h"
#include "http/responder.h"
#include "routes/parameter_reader.h"

namespace dhtd {

/// May be called from any thread.
using WallClock = std::function<std::chrono::system_clock::time_point()>;

/// Since 1970.
inline std::int64_t milliseconds_of(const WallClock& clock) {
  return clock().time_since_epoch() / std::chrono::milliseconds(1);
}

/// `admin` and `clock` must outlive the answer.
void send_export(const ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                 const http::Request& request, http::Responder responder);

}  // namespace dhtd
