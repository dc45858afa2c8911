#include "routes/ui.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "routes/ui_files.h"

namespace dhtd {
namespace {

constexpr std::string_view kUiFolder = "/ui/";

/// The page holds a token and shows untrusted text. So the browser must run only this node's scripts, connect only to
/// this node, and turn no string into markup. The browser does not run a stored value as a script, because values are
/// sent with another Content-Type and with nosniff.
constexpr std::string_view kUiHeaders =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "X-Frame-Options: DENY\r\n"
    "Cache-Control: no-cache\r\n";

}  // namespace

void send_root(const http::Request& request, http::Responder responder) {
  // Some libraries accept HTML by default, and some health checks call themselves Mozilla. Only browsers do both.
  const bool is_browser = request.field(http::Field::accept).value_or("").starts_with("text/html") &&
                          request.field(http::Field::user_agent).value_or("").starts_with("Mozilla/");
  responder.send({is_browser ? 302U : 200U, http::ContentType::none, 0, is_browser ? "Location: ui/\r\n" : "", {}});
}

void send_ui_file(std::string_view path, http::Responder responder) {
  // The location is relative, because a proxy may serve this node below a path.
  if (!path.starts_with(kUiFolder)) return responder.send({302, http::ContentType::none, 0, "Location: ui/\r\n", {}});
  const std::string_view name = path == kUiFolder ? "index.html" : path.substr(kUiFolder.size());
  const std::span<const UiFile> files = ui_files();
  const auto file = std::ranges::find(files, name, &UiFile::name);
  if (file == files.end()) return responder.fail({404, "no_such_route", "There is no such file. The page is at /ui/."});
  const std::string headers = fmt::format("Content-Type: {}; charset=utf-8\r\n{}", file->media_type, kUiHeaders);
  responder.send({200, http::ContentType::none, 0, headers, file->content});
}

}  // namespace dhtd
