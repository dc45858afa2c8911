// answer_health_check: `/healthz` says whether the process is alive, and `/readyz` whether a load balancer should send
// clients to this node. Everybody gets the status. Only authenticated clients get the reason, which may name members.
//
// Thread rule: called from many threads at once.
#pragma once

#include "admin/cluster_admin.h"
#include "admin/service_state.h"
#include "http/responder.h"
#include "routes/routes.h"

namespace dhtd {

/// Answers OPTIONS with the same status as GET, because HAProxy's `option httpchk /readyz` sends OPTIONS.
void answer_health_check(const ClusterAdmin& admin, const SharedServiceState& state, bool defers_routes,
                         const Route& route, const http::Request& request, http::Responder responder);

}  // namespace dhtd
