// send_ui_file: serves the page at /ui/. Its files contain no data of the cluster, so they need no token.
//
// Thread rule: call it on the thread of the connection.
#pragma once

#include <string_view>

#include "http/responder.h"

namespace dhtd {

/// `path` is "/ui", or begins with "/ui/".
void send_ui_file(std::string_view path, http::Responder responder);

/// Answers `GET /`. Leads a browser to the page; any other client gets an empty 200.
void send_root(const http::Request& request, http::Responder responder);

}  // namespace dhtd
