#include "support/storm_counters.h"

#include <charconv>

#include <fmt/format.h>

namespace dht::integration {
namespace {

constexpr std::size_t kCountersInUse = 12;
/// Counters are replaced after this time, because each add of unknown outcome widens the range of right values.
constexpr std::chrono::seconds kCounterUse{5};

constexpr const char* kAddAcknowledged = "adds acknowledged";

}  // namespace

StormCounters::StormCounters() : StormWorkload({kAddAcknowledged}) {}

WorkloadRequest StormCounters::step(const WorkloadTurn& turn) {
  const std::string key = fmt::format("{}counter{}-{}", kWorkloadPrefix, turn.random() % kCountersInUse,
                                      turn.clock.now().since_start / kCounterUse);
  testing::Operation add;
  const Exchange result = exchange_increment(turn.http, key, turn.clock, add);
  const std::lock_guard lock(mutex_);
  Adds& adds = counters_[key];
  if (add.outcome == testing::Operation::Outcome::done) {
    count(kAddAcknowledged);
    ++adds.acknowledged;
    if (!adds.sums.insert(parse_sum(key, add.value)).second)
      report(
          fmt::format("{}: the sum {} is returned again at {} s", key, add.value, testing::in_seconds(add.returned)));
  } else if (add.outcome == testing::Operation::Outcome::unknown) {
    count("adds of unknown outcome");
    ++adds.unknown;
  }
  return {"counter add", key, result};
}

void StormCounters::finish(WholeCluster& cluster, const StormClock& clock) {
  for (const auto& [key, adds] : counters_) {
    count(adds.unknown == 0 ? "counters with one right value" : "counters with a range of right values");
    for (TestNode& node : cluster.nodes()) {
      const auto entry = read_at_end(node, key, clock).entry;
      check_final_value(key + " on " + node.name(), adds, entry ? parse_sum(key, entry->value.view()) : 0);
    }
  }
}

std::uint64_t StormCounters::parse_sum(const std::string& key, std::string_view text) {
  std::uint64_t sum = 0;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data(), end, sum).ptr != end || sum == 0)
    report(fmt::format("{}: '{}' is not a positive number", key, text));
  return sum;
}

void StormCounters::check_final_value(const std::string& where, const Adds& adds, std::uint64_t value) {
  if (value < adds.acknowledged || value > adds.acknowledged + adds.unknown)
    report(fmt::format("{}: the final value is {} after {} acknowledged adds and {} of unknown outcome", where, value,
                       adds.acknowledged, adds.unknown));
  if (!adds.sums.empty() && value < *adds.sums.rbegin())
    report(fmt::format("{}: the final value {} is below the returned sum {}", where, value, *adds.sums.rbegin()));
}

}  // namespace dht::integration
