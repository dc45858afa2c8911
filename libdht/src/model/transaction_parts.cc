#include "model/transaction_parts.h"

#include <algorithm>
#include <forward_list>
#include <string>
#include <utility>

#include "base/assert.h"
#include "model/sequences/list.h"
#include "model/transaction_run.h"

namespace dht::base {

void TransactionPart::add_result(TransactionResult part, TransactionResult& whole) const {
  DHT_ASSERT(part.steps.size() == places.size());
  for (std::size_t i = 0; i < places.size(); ++i)
    whole.steps[places[i]] = std::move(part.steps[i]);
  whole.touched_bytes += part.touched_bytes;
}

TransactionResult TransactionPart::failure(const TransactionResult& part) const {
  if (!part.failed_step || *part.failed_step >= places.size()) return {};
  return {.failed_step = places[*part.failed_step]};
}

bool TransactionPart::awaits_pop(std::size_t step) const noexcept {
  return pushes_popped(steps[step]) && places[step] > 0 && (step == 0 || places[step - 1] + 1 != places[step]);
}

bool TransactionPart::awaits_pop() const noexcept {
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (awaits_pop(i)) return true;
  }
  return false;
}

OwnedSteps TransactionPart::with_popped(const TransactionResult& whole) const {
  std::vector<TransactionStep> resolved(steps.begin(), steps.end());
  std::forward_list<std::string> pushes;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (awaits_pop(i))
      resolved[i].value = pushes.emplace_front(push_of_popped(steps[i].value, whole.steps[places[i] - 1]));
  }
  return OwnedSteps(resolved);
}

TransactionParts::TransactionParts(std::span<const TransactionStep> steps,
                                   Function<PartitionId(std::string_view)> partition_of) {
  std::vector<std::pair<PartitionId, std::uint32_t>> order;
  order.reserve(steps.size());
  for (const TransactionStep& step : steps)
    order.emplace_back(partition_of(step.key), static_cast<std::uint32_t>(order.size()));
  const std::pair first = order.front();
  std::ranges::sort(order);
  std::rotate(order.begin(), std::ranges::lower_bound(order, first), order.end());

  // The parts point into both vectors, which must not grow beyond this size.
  steps_.reserve(steps.size());
  places_.reserve(steps.size());
  for (const auto& [partition, place] : order) {
    steps_.push_back(steps[place]);
    places_.push_back(place);
    if (parts_.empty() || parts_.back().partition != partition) parts_.push_back({partition});
    TransactionPart& part = parts_.back();
    part.steps = std::span(steps_).last(part.steps.size() + 1);
    part.places = std::span(places_).last(part.places.size() + 1);
  }
}

bool TransactionParts::can_run_in_order() const noexcept {
  return std::ranges::none_of(get().subspan(1), [](const TransactionPart& part) { return part.awaits_pop(); });
}

bool TransactionParts::are_within_limits(std::size_t max_steps) const noexcept {
  if (parts_.size() > 1 && !fits_several_partitions(steps_)) return false;
  return std::ranges::all_of(
      parts_, [max_steps](const TransactionPart& part) { return fits_one_partition(part.steps, max_steps); });
}

}  // namespace dht::base
