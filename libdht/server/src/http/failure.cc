#include "http/failure.h"

#include <dht/export_format.h>

namespace dhtd::http {

HttpFailure too_many_connections() {
  return {503, "overloaded", "This node has too many connections. Try again later."};
}

HttpFailure no_request_memory() {
  return {503, "overloaded",
          "The request was not carried out and may be sent again: too many bytes of requests and answers are under way "
          "(option --max-request-memory)."};
}

std::string to_json(const HttpFailure& failure) {
  std::string json = "{";
  dht::append_text_field(json, "error", failure.code);
  json.push_back(',');
  dht::append_text_field(json, "message", failure.message);
  return json + "}\n";
}

}  // namespace dhtd::http
