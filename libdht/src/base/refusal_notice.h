// The words with which `NodeStatus::outage` begins if a node refuses clients for the sake of another cluster. A forced
// recovery then only ends the refusal, so the server and the tool describe it differently.
//
// Thread rule: a constant.
#pragma once

#include <string_view>

namespace dht::base {

inline constexpr std::string_view kRefusalNotice = "This node refuses requests, because it belongs to the cluster";

}  // namespace dht::base
