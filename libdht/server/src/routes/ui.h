// send_ui_file: serves the page at /ui/. Its files contain no data of the cluster, so they need no token.
//
// The page is an ordinary client of the public routes, with the visitor's token, so it needs no access rules of its
// own. The token is not a cookie, so no request of another site can carry it. The page polls, so a node keeps no
// history or subscribers for it. It is plain HTML, CSS and JavaScript that is compiled into the server, so the build
// needs no Node.js, and the page always matches its server.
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
