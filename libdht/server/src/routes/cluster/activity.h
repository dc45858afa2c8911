// The routes /dht/top, /dht/slow and /dht/clients.
//
// Thread rule: may be called from many threads at once.
#pragma once

#include "activity/reporter.h"
#include "http/responder.h"
#include "routes/routes.h"

namespace dhtd {

void serve_activity(activity::Reporter& reporter, HttpOperation operation, const http::Request& request,
                    http::Responder responder);

}  // namespace dhtd
