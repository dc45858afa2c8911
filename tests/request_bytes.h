// Encodes whole requests and replies, so that tests can treat them like all other messages.
#pragma once

#include <string>

#include "request/kinds.h"

namespace dht::request {

template <typename Kind>
std::string encode(const Request<Kind>& message) {
  return encode_request(message.header, message.body);
}

template <typename Kind>
std::string encode(const Reply<Kind>& message) {
  return std::string(encode_reply<Kind>(message.header, message.result).bytes());
}

}  // namespace dht::request
