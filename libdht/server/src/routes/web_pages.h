// refuse_web_page: refuses requests that a web page of another site sends to this node through a visitor's browser.
//
// The fields `Sec-Fetch-Site` and `Origin` tell which site a page comes from. A page can hide its site by DNS
// rebinding: see AllowedHosts. Programs that are not browsers send neither field, and may use any name for this node.
// So the Host field is checked only if a browser may have sent the request. A GET that changes something is refused
// from every browser.
//
// Thread rule: a pure function.
#pragma once

#include <optional>

#include "http/allowed_hosts.h"
#include "http/failure.h"
#include "http/request.h"
#include "routes/path_methods.h"

namespace dhtd {

/// Returns an error if a web page of another site may have sent the request, and must not send it. Otherwise returns
/// nullopt. `methods` are the methods of the request's path.
std::optional<http::HttpFailure> refuse_web_page(const http::Request& request, const PathMethods& methods,
                                                 const http::AllowedHosts& hosts);

}  // namespace dhtd
