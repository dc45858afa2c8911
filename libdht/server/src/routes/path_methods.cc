#include "routes/path_methods.h"

#include <string>
#include <string_view>
#include <utility>

namespace dhtd {
namespace {

using http::Method;

constexpr std::pair<Method, std::string_view> kNames[] = {{Method::get, "GET"},    {Method::head, "HEAD"},
                                                          {Method::put, "PUT"},    {Method::post, "POST"},
                                                          {Method::del, "DELETE"}, {Method::patch, "PATCH"}};

std::string allow_line(const PathMethods& methods) {
  std::string line = "Allow: ";
  for (const auto& [method, name] : kNames) {
    if (methods.takes(method)) line.append(name).append(", ");
  }
  return line + "OPTIONS\r\n";
}

}  // namespace

void send_methods(http::Responder& responder, const PathMethods& methods) {
  responder.send({200, http::ContentType::none, 0, allow_line(methods), {}});
}

void send_method_not_allowed(http::Responder& responder, const PathMethods& methods) {
  responder.fail({405, "method_not_allowed",
                  "This path does not take this method. The Allow field lists the methods that it takes."},
                 allow_line(methods));
}

}  // namespace dhtd
