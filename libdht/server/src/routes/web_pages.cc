#include "routes/web_pages.h"

#include <string_view>

#include <fmt/format.h>

#include "http/text.h"

namespace dhtd {
namespace {

using http::Field;
using http::Method;

/// True if the Host field must have a known name. Browsers send `Origin` with every change, except if the method is
/// GET. Requests from this machine are always checked: web pages are most dangerous for nodes that only their own
/// machine can reach.
bool must_check_host(const http::Request& request, bool may_change) noexcept {
  return request.origin->is_loopback || request.field(Field::origin) || (may_change && request.method == Method::get);
}

/// True if a web page of another site may have sent the request.
/// `Sec-Fetch-Site` is right even if a proxy has changed the Host field. But browsers send it only to localhost and
/// over TLS. For other requests only `Origin` tells the site.
bool is_cross_site(const http::Request& request) noexcept {
  if (const auto site = request.field(Field::sec_fetch_site)) {
    return !http::equal_ignoring_case(*site, "same-origin") && !http::equal_ignoring_case(*site, "none");
  }
  const auto origin = request.field(Field::origin);
  if (!origin) return false;
  const auto scheme_end = origin->find("://");
  if (scheme_end == std::string_view::npos) return true;
  return !http::equal_ignoring_case(origin->substr(scheme_end + 3), request.field(Field::host).value_or(""));
}

/// With a GET to another machine, browsers send neither of the two fields, but their User-Agent begins with "Mozilla/".
/// `Sec-Fetch-Mode` proves nothing, because Node.js sends it, too.
bool may_be_browser(const http::Request& request) noexcept {
  return request.field(Field::sec_fetch_site) || request.field(Field::origin) ||
         request.field(Field::user_agent).value_or("").starts_with("Mozilla/");
}

}  // namespace

std::optional<http::HttpFailure> refuse_web_page(const http::Request& request, const PathMethods& methods,
                                                 const http::AllowedHosts& hosts) {
  const bool may_change = methods.may_change(request.method);
  if (!methods.any_host && must_check_host(request, may_change)) {
    const std::string_view host = request.field(Field::host).value_or("");
    if (!hosts.contains(host)) {
      return http::HttpFailure{
          403, "unknown_host",
          fmt::format("The request was not carried out: '{}' is not known as a name of this node, so a web page of "
                      "another site may have sent the request. If the name is right, start the node with "
                      "--allowed-hosts NAME. Or use localhost or an IP address.",
                      host)};
    }
  }
  // No field shows that the user has meant a GET: `Sec-Fetch-Site: none` survives a redirect by another site, and
  // browsers load suggested addresses ahead.
  if (may_change && request.method == Method::get && may_be_browser(request)) {
    return http::HttpFailure{403, "cross_site",
                             "Nothing was changed: this GET may come from a browser, where any link could cause it. "
                             "Use POST, as in PowerShell's Invoke-WebRequest -Method Post. Or send no Origin, no "
                             "Sec-Fetch-Site, and a User-Agent that does not begin with Mozilla/."};
  }
  if (may_change && is_cross_site(request)) {
    return http::HttpFailure{403, "cross_site",
                             "Nothing was changed: a web page of another site sent this request. If it was a page of "
                             "this site, let the proxy in between pass the Host field on unchanged."};
  }
  return std::nullopt;
}

}  // namespace dhtd
