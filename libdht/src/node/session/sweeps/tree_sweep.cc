#include "node/session/sweeps/tree_sweep.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include <dht/text.h>

#include "base/handler_scope.h"

namespace dht::node {
namespace {

/// While the partition's lock is held. The next ones wait until these are committed, so that no backup falls behind.
constexpr int kStepsTogether = 4;
/// How long the strand may sweep before it does other work.
constexpr Duration kLongestTreeSweep = std::chrono::milliseconds(1);
constexpr Duration kCorruptLogInterval = std::chrono::seconds(10);

}  // namespace

bool TreeSweep::run(Instant now) {
  log_corrupt(now);
  has_work_ = false;
  const base::HandlerScope scope;
  bool goes_on = false;
  with_garbage_.take_each([&](PartitionId partition) {
    Progress progress = Progress::going_on;
    if (table_.now() - now < kLongestTreeSweep)
      table_.step(partition,
                  [&](PartitionSlot& slot, ReplicaActions& effects) { progress = sweep(slot, now, effects); });
    if (progress != Progress::done) with_garbage_.add(partition);
    goes_on |= progress == Progress::going_on;
  });
  if (goes_on) has_work_ = true;
  return goes_on;
}

TreeSweep::Progress TreeSweep::sweep(PartitionSlot& slot, Instant now, ReplicaActions& effects) const {
  PrimaryRole* const primary = slot.as_primary();
  // A later term loads the tally again.
  if (primary == nullptr || primary->is_drained() || !primary->garbage().has_work()) return Progress::done;
  if (!table_.serves(slot, now) || background_writes_.must_wait(*primary)) return Progress::deferred;
  replica::GarbageCollector& garbage = primary->garbage();
  if (garbage.is_pending()) return Progress::going_on;
  const auto before = slot.replica->position();
  for (int steps = 0; steps < kStepsTogether && garbage.has_work() && !garbage.is_sweeping(); ++steps)
    garbage.sweep(effects);
  effects.has_garbage = false;
  // The storage may keep failing.
  return garbage.is_sweeping() || slot.replica->position() != before ? Progress::going_on : Progress::deferred;
}

void TreeSweep::note_corrupt(const std::string& key) {
  const base::Lock lock(mutex_);
  corrupt_key_ = key;
}

void TreeSweep::log_corrupt(Instant now) {
  if (now < next_log_) return;
  std::string key;
  {
    const base::Lock lock(mutex_);
    key = std::exchange(corrupt_key_, {});
  }
  if (key.empty()) return;
  next_log_ = now + kCorruptLogInterval;
  log_(LogLevel::error,
       fmt::format("a page of the collection \"{}\" is missing or malformed, so requests that need it fail. Run `dht "
                   "verify`. `dht export` saves the other elements; then delete the key, or import it again",
                   escape_as_text(key, "\"")));
}

}  // namespace dht::node
