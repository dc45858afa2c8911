#include "membership/copy_requests.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace dht::cluster {

void CopyRequests::start(CopyCounts counts, StatusHandler handler) {
  if (counts.replicas == 0U || counts.min_copies == 0U)
    return handler({Errc::invalid_argument, "Nothing was changed: both numbers must be at least 1."});
  const ClusterMapPtr map = member_.map();
  const std::uint64_t id = ++last_id_;
  requests_[id] = {.table = map->table(), .handler = std::move(handler)};
  wire::Call call = member_.make_call(wire::CallKind::statistics);
  // Zero keeps the leader's number, because this node's map may be old.
  call.requested = {.replicas = counts.replicas.value_or(0), .min_copies = counts.min_copies.value_or(0)};
  member_.ask_leader(map, std::move(call), 3 * member_.lease(),
                     [this, id](const wire::Answer& answer) { on_answer(id, answer); });
}

void CopyRequests::on_answer(std::uint64_t id, const wire::Answer& answer) {
  if (!requests_.contains(id)) return;
  if (answer.error && answer.try_later) {
    return end(id, {Errc::not_applied,
                    fmt::format("No leader has confirmed the change ({}). Repeat the request.", answer.message)});
  }
  if (answer.error) return end(id, {*answer.error, answer.message});
  // An older leader takes the call for a question about statistics.
  if (!answer.map) {
    return end(id, {Errc::incompatible,
                    "Nothing was changed: the leader runs release 0.3.0 or an older one, which cannot change the "
                    "copies. Upgrade all members."});
  }
  member_.adopt(answer.map);
  if (const auto found = requests_.find(id); found != requests_.end())
    found->second.minimum = answer.map->copies.wanted_minimum;
  on_map();
}

void CopyRequests::on_map() {
  const ClusterMapPtr map = member_.map();
  warn_of_options(*map);
  const auto is_replaced = [&](const Request& request) {
    return request.table != map->table() || request.minimum != map->copies.wanted_minimum;
  };
  const auto is_decided = [&](const auto& item) {
    return item.second.minimum != 0 && (is_replaced(item.second) || item.second.minimum == map->copies.minimum);
  };
  for (auto at = std::ranges::find_if(requests_, is_decided); at != requests_.end();
       at = std::ranges::find_if(requests_, is_decided)) {
    end(at->first, is_replaced(at->second)
                       ? Status{Errc::conflict,
                                "The minimum is not confirmed: a later request has changed it, or this "
                                "node has left the cluster. See the cluster's status."}
                       : Status{});
  }
}

void CopyRequests::end_all(const Status& status) {
  while (!requests_.empty())
    end(requests_.begin()->first, status);
}

void CopyRequests::end(std::uint64_t id, const Status& status) { requests_.extract(id).mapped().handler(status); }

void CopyRequests::warn_of_options(const ClusterMap& map) {
  const CopySettings before = std::exchange(checked_, map.copies);
  if (before.replicas == map.copies.replicas && before.wanted_minimum == map.copies.wanted_minimum) return;
  const wire::RequestedSettings& own = member_.options().requested;
  const std::uint32_t minimum = map.copies.wanted_minimum;
  if (own.replicas.value_or(map.replicas()) == map.replicas() && own.min_copies.value_or(minimum) == minimum) return;
  member_.log(LogLevel::warning,
              fmt::format("this node follows the cluster, and not its own options, which are out of date. Change them "
                          "to --replicas {} --min-copies {}",
                          map.replicas(), minimum));
}

}  // namespace dht::cluster
