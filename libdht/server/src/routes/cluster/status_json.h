// The JSON of `GET /dht/status`. Programs rely on this format: fields may be added, but not renamed.
//
// Thread rule: a pure function.
#pragma once

#include <string>

#include <dht/node.h>

#include "doctor/warnings.h"

namespace dhtd {

/// `statistics` is empty if the leader has not answered.
std::string to_json(dht::NodeStatus status, const dht::ClusterStatistics& statistics,
                    const doctor::Observations& observed);

}  // namespace dhtd
