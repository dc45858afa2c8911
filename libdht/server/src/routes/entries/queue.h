// `/queue/KEY`: the operations of a dht::Queue. libdht/doc/reference/queues.md describes them.
//
// Thread rule: called from many threads at once; keeps no state of its own.
#pragma once

#include "http/responder.h"
#include "routes/entries/path_key.h"

namespace dhtd {

void serve_queue(const KeyRouteParts& parts, const http::Request& request, http::Responder responder);

}  // namespace dhtd
