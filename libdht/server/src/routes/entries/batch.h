// run_batch: answers `POST /batch`, many requests in one.
//
// Thread rule: call it on the connection's thread, inside RequestHandler::handle.
#pragma once

#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "http/limits.h"
#include "http/responder.h"

namespace dhtd {

/// The first three arguments must outlive the answer.
void run_batch(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits, const http::Request& request,
               http::Responder responder);

}  // namespace dhtd
