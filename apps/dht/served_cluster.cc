#include "served_cluster.h"

#include <string>

#include <fmt/format.h>

namespace dht_tool {
namespace {

std::string why_not_served(const ClusterStatus& status, std::size_t least_members) {
  if (!status.has_majority() || status.partitions("unserved") > 0) return status.why_not_healthy();
  if (status.members().size() >= least_members) return {};
  return fmt::format("The cluster of \"{}\" has {} of {} members.", status.name(), status.members().size(),
                     least_members);
}

}  // namespace

ClusterStatus wait_until_served(HttpClient& client, Invocation call) {
  call.server.timeout_s = call.server.timeout_s.value_or(kDefaultTimeoutS);
  return wait_for_status(client, call,
                         [&call](const ClusterStatus& now) { return why_not_served(now, call.least_members); });
}

}  // namespace dht_tool
