#include "http/authorization.h"

#include <dht/export_format.h>

#include "http/text.h"

namespace dhtd::http {

void Authorization::authenticate(Request& request) {
  const std::string_view field = request.field(Field::authorization).value_or("");
  if (login_.needs_token() && !access::equal_in_constant_time(field, last_field_)) present(field);
  request.account = &login_.account();
  request.origin = &login_.origin();
}

void Authorization::present(std::string_view field) {
  last_field_ = field;
  login_.withdraw_token();
  const std::string_view scheme = field.substr(0, field.find(' '));
  const std::string_view credentials = trim(field.substr(scheme.size()));
  if (equal_ignoring_case(scheme, "bearer")) return login_.present_token({}, credentials);
  if (!equal_ignoring_case(scheme, "basic")) return;
  const std::string pair = dht::decode_base64(credentials).value_or("");
  const std::size_t colon = pair.find(':');
  if (colon != std::string::npos) login_.present_token(pair.substr(0, colon), pair.substr(colon + 1));
}

}  // namespace dhtd::http
