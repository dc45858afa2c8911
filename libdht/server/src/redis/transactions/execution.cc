#include "redis/transactions/execution.h"

#include <algorithm>

#include "model/transaction_run.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {

KeyWork::Kind kind_of(const Translation& translation) noexcept {
  using enum KeyWork::Kind;
  if (translation.decide) return indivisible;
  if (dht::base::only_reads(translation.steps)) return reads;
  const auto is_erase = [](const Step& step) { return step.action == Step::Action::erase; };
  return std::ranges::all_of(translation.steps, is_erase) ? erases : stores;
}

Execution choose_execution(const KeyWork& work, const RedisService& service) {
  using enum Execution;
  using enum KeyWork::Kind;
  if (work.kind == indivisible)
    return work.is_too_large || (work.is_scattered && work.rules.needs_one_slot) ? refused : one_transaction;
  if (!work.is_too_large) return work.is_scattered && work.rules.runs_by_slot ? by_slot : one_transaction;
  // A client can repeat a deletion that has stopped half way. It may rely on any other write as a whole.
  if (work.rules.runs_by_slot || work.kind == erases) return by_slot;
  // The limits of protocol 6 would refuse ordinary reads, which the members of release 0.8.0 answer.
  return work.kind == reads && service.max_partition_steps() < dht::kMaxPartitionSteps ? by_slot : refused;
}

std::string_view limits_of(const KeyWork& work) noexcept {
  return work.kind == KeyWork::Kind::reads ? kSnapshotLimits : kPartitionLimits;
}

}  // namespace dhtd::redis
