// send_watch: answers `GET /watch` with the events of a watch, as lines of JSON or as server-sent events. The answer
// ends only with an error, which is its last event.
//
// Thread rule: call it on the connection's thread, inside RequestHandler::handle.
#pragma once

#include "admin/cluster_admin.h"
#include "http/limits.h"
#include "http/responder.h"

namespace dhtd {

/// All references must outlive the answer.
void send_watch(const ClusterAdmin& admin, const http::Limits& limits, const http::Request& request,
                http::Responder responder);

}  // namespace dhtd
