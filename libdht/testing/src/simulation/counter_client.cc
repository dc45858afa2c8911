#include "counter_client.h"

#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {

void CounterClient::act(std::size_t place) {
  Counter& counter = counters_[dice_.below(counters_.size())];
  ++counter.attempted;
  const std::int64_t highest_before = counter.results.empty() ? 0 : *counter.results.rbegin();
  const Call call = begin(place, "increment of " + counter.key);
  recorder_.world().cluster().table(place).increment(
      counter.key, 1, {.deadline = deadline_},
      [this, &counter, call, highest_before](std::error_code error, std::int64_t result) {
        if (error && error != Errc::outcome_unknown) --counter.attempted;
        if (end(call, error)) learn(counter, highest_before, result);
      });
}

void CounterClient::learn(Counter& counter, std::int64_t highest_before, std::int64_t result) {
  ++counter.acknowledged;
  if (!counter.results.insert(result).second)
    return suspect("exact counters", counter.key,
                   fmt::format("two increments of {} have the result {}", counter.key, result));
  if (result <= highest_before) {
    suspect("exact counters", counter.key,
            fmt::format("an increment of {} has the result {}, although an earlier one had {}", counter.key, result,
                        highest_before));
  }
}

void CounterClient::check_at_rest(Table& table) {
  for (const Counter& counter : counters_) {
    const auto entry = table.get(counter.key);
    const std::int64_t value = entry ? std::stoll(entry->value) : 0;
    if (value >= counter.acknowledged && value <= counter.attempted) continue;
    suspect("exact counters", counter.key,
            fmt::format("{} is {} in the end, after {} increments of which {} were acknowledged", counter.key, value,
                        counter.attempted, counter.acknowledged));
  }
}

}  // namespace dht::testing::simulation
