#include "support/storm_workload.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "support/interrupt.h"

namespace dht::integration {

StormWorkload::StormWorkload(std::initializer_list<const char*> required) {
  for (const char* event : required)
    findings_.events[event] = 0;
}

bool StormWorkload::has_required_events() const {
  const std::lock_guard lock(findings_mutex_);
  return std::ranges::all_of(findings_.events, [](const auto& event) { return event.second > 0; });
}

WorkloadFindings StormWorkload::findings() const {
  const std::lock_guard lock(findings_mutex_);
  WorkloadFindings all = findings_;
  for (const auto& [event, times] : all.events)
    if (times == 0) all.violations.push_back("never happened: " + event);
  return all;
}

void StormWorkload::count(const char* event) {
  const std::lock_guard lock(findings_mutex_);
  ++findings_.events[event];
}

void StormWorkload::report(std::string violation) {
  const std::lock_guard lock(findings_mutex_);
  findings_.violations.push_back(std::move(violation));
}

testing::Operation StormWorkload::read_at_end(TestNode& node, const std::string& key, const StormClock& clock) {
  testing::Operation get;
  Exchange result;
  eventually([&] {
    throw_if_interrupted();
    result = exchange(node.http(), key, clock, get);
    return result.outcome == "done" || !result.trouble.empty();
  });
  if (result.outcome == "done") return get;
  throw std::runtime_error(fmt::format("{} on {} at the end: {} {}", key, node.name(), result.outcome, result.trouble));
}

}  // namespace dht::integration
