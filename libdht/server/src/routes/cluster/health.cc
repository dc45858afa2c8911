#include "routes/cluster/health.h"

#include <string>

#include "routes/readiness.h"

namespace dhtd {

void answer_health_check(const ClusterAdmin& admin, const SharedServiceState& state, bool defers_routes,
                         const Route& route, const http::Request& request, http::Responder responder) {
  const bool is_live_check = route.operation == HttpOperation::healthz;
  const bool gets_details = request.account->is_authenticated();
  std::string reason = is_live_check ? std::string() : why_not_ready(admin, state);
  if (!is_live_check && reason.empty() && defers_routes)
    reason = "Not ready: the node serves, but its program has not opened its routes yet (Server::open_routes).";
  if (!reason.empty()) {
    if (!gets_details) reason = "Not ready. Send a token to see the reason.";
    return responder.send({503, http::ContentType::text, 0, http::kTryAgainSoon, reason + "\n"});
  }
  if (request.method == http::Method::options) return send_methods(responder, route.methods);
  if (is_live_check) return responder.send({200, http::ContentType::text, 0, {}, "alive\n"});
  responder.send({200, http::ContentType::text, 0, {}, "ready\n" + (gets_details ? describe_risk(admin) : "")});
}

}  // namespace dhtd
