// borrowed: the factories of steps and conditions, without their copies. The results have views of the arguments.
// libdht and its server use these functions, because a public factory costs an allocation for each step.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include <dht/collections.h>
#include <dht/transaction.h>

namespace dht {

struct EditInternals {
  static std::string_view bytes_of(const Edit& edit) noexcept { return edit.bytes_; }
};

namespace borrowed {

inline Precondition equals(std::string_view value) noexcept {
  return {.kind = Precondition::Kind::value, .value = value};
}

inline TransactionStep read(std::string_view key) noexcept {
  return {.action = TransactionStep::Action::read, .key = key, .returns = TransactionStep::Returns::value_after};
}
inline TransactionStep put(std::string_view key, std::string_view value, const Precondition& condition = {},
                           Ttl ttl = {}) noexcept {
  return {.action = TransactionStep::Action::put, .key = key, .value = value, .condition = condition, .ttl = ttl};
}
inline TransactionStep erase(std::string_view key, const Precondition& condition = {}) noexcept {
  return {.action = TransactionStep::Action::erase, .key = key, .condition = condition};
}
inline TransactionStep add(std::string_view key, std::int64_t amount, Ttl ttl = {}) noexcept {
  return {.action = TransactionStep::Action::add,
          .key = key,
          .amount = amount,
          .ttl = ttl,
          .returns = TransactionStep::Returns::value_after};
}
inline TransactionStep expire(std::string_view key, Ttl ttl) noexcept {
  return {.action = TransactionStep::Action::expire, .key = key, .ttl = ttl};
}
inline TransactionStep edit(std::string_view key, const Edit& change, Ttl ttl = {}) noexcept {
  return {.action = TransactionStep::Action::edit, .key = key, .value = EditInternals::bytes_of(change), .ttl = ttl};
}

/// Returns the step with copies of all its bytes. The condition gets its own buffer, so that it can outlive the step.
inline TransactionStep to_owned(TransactionStep step) {
  step.buffer = detail::SharedBuffer::copy_and_repoint({&step.key, &step.value});
  step.condition.buffer = detail::SharedBuffer::copy_and_repoint({&step.condition.value});
  return step;
}

}  // namespace borrowed
}  // namespace dht
