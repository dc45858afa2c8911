// member_of_host: finds a member by any word that `dhtd remove-host` takes for its host.
//
// Thread rule: a pure function.
#pragma once

#include <string>

#include "cluster_status.h"

namespace dht_tool {

/// `word` is the member's name, or else its address with or without the default port, or else the name of its folder
/// from `dhtd make-cluster`. Throws CommandError unless exactly one member fits.
const MemberRow& member_of_host(const ClusterStatus& status, const std::string& word);

}  // namespace dht_tool
