// The public factories of steps. Each step owns its bytes.
#include <cstdint>
#include <string>
#include <string_view>

#include <dht/collections.h>
#include <dht/transaction.h>

#include "base/borrowed_steps.h"
#include "model/edit.h"

namespace dht {

TransactionStep TransactionStep::read(std::string_view key, const Precondition& condition) {
  TransactionStep step = borrowed::read(key);
  step.condition = condition;
  return borrowed::to_owned(step);
}

TransactionStep TransactionStep::check(std::string_view key, const Precondition& condition) {
  return borrowed::to_owned({.key = key, .condition = condition});
}

TransactionStep TransactionStep::put(std::string_view key, std::string_view value, const Precondition& condition,
                                     Ttl ttl) {
  return borrowed::to_owned(borrowed::put(key, value, condition, ttl));
}

TransactionStep TransactionStep::erase(std::string_view key, const Precondition& condition) {
  return borrowed::to_owned(borrowed::erase(key, condition));
}

TransactionStep TransactionStep::add(std::string_view key, std::int64_t amount, Ttl ttl) {
  return borrowed::to_owned(borrowed::add(key, amount, ttl));
}

TransactionStep TransactionStep::add_within(std::string_view key, std::int64_t amount, const Bounds& bounds, Ttl ttl) {
  if (bounds == Bounds()) return add(key, amount, ttl);
  return Edit(base::kAddWithin, {std::to_string(amount), std::to_string(bounds.min), std::to_string(bounds.max)})
      .on(key, ttl);
}

TransactionStep TransactionStep::expire(std::string_view key, Ttl ttl) {
  return borrowed::to_owned(borrowed::expire(key, ttl));
}

TransactionStep Edit::on(std::string_view key, Ttl ttl) const {
  return borrowed::to_owned(borrowed::edit(key, *this, ttl));
}

}  // namespace dht
