// send_snapshot: answers `POST /dht/snapshot` with the lines from which `dht export --consistent` makes an export.
//
// A listed entry has its line of the export format. A later change of a key has the field "event" first. The last line
// has the event "cut". With the parameter `pages`, a tree comes as the events "head" and "page". The node keeps no
// entries, so the client must find the last line of each key and page.
//
// Thread rule: call it on the connection's thread, inside RequestHandler::handle.
#pragma once

#include "routes/entries/export.h"

namespace dhtd {

/// All references must outlive the answer.
void send_snapshot(ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                   const http::Request& request, http::Responder responder);

}  // namespace dhtd
