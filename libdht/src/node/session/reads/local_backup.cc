#include "node/session/reads/local_backup.h"

#include <algorithm>
#include <cstdint>

#include "model/collection_query.h"

namespace dht::node {

bool LocalBackup::run(std::span<const TransactionStep> steps, TransactionResult& result) const {
  const auto returns_value = [](const TransactionStep& step) {
    return step.action == TransactionStep::Action::read && step.returns != TransactionStep::Returns::nothing &&
           (!base::has_query(step) || step.value == base::kHeadQuery);
  };
  const auto asks_primary = [](const TransactionStep& step) { return base::has_flag(step, base::kAsksPrimary); };
  if (std::ranges::any_of(steps, asks_primary)) return false;
  const bool is_partial = !std::ranges::all_of(steps, returns_value);
  base::TransactionRun run(steps);
  std::uint64_t now_ms = 0;
  for (std::size_t i = 0; i < run.keys().size(); ++i) {
    BackupRead read{.key = run.keys()[i].key, .awaits_write = awaits_write, .is_partial = is_partial};
    if (run.has_read_too_much() || !grants.read(partition, slot, read)) return false;
    now_ms = std::max(now_ms, read.now_ms);
    run.set_entry(i, std::move(read.entry));
  }
  if (run.run(now_ms, kMaxValueBytes, nullptr, &slot.replica->erases())) return false;
  result = std::move(run.result());
  result.touched_bytes = run.read_bytes();
  return true;
}

}  // namespace dht::node
