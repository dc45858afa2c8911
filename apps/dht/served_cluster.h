// The wait before a backup or a restore, both of which need every partition.
//
// Thread rule: a plain function.
#pragma once

#include "cluster_status.h"

namespace dht_tool {

/// Waits until all partitions are served, and the cluster has --members. Throws CommandError after --timeout.
ClusterStatus wait_until_served(HttpClient& client, Invocation call);

}  // namespace dht_tool
