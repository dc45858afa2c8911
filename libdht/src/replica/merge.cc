#include "replica/merge.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/assert.h"

namespace dht::replica {
namespace {

/// Returns the mark for a joining node's entries that got a new version. By this mark, later changes of the node find
/// these entries. The mark is not the id of a cluster, because entries marked with an id may be dropped when that
/// cluster comes back.
ClusterId mark_of_joiner(ClusterId from) noexcept { return ClusterId{~from.value}; }

bool came_from(const StoredEntry& entry, const wire::MergeBatch& batch) noexcept {
  if (entry.version == batch.replaced) return true;
  return batch.from && (entry.copy_of == batch.from || entry.copy_of == mark_of_joiner(batch.from));
}

bool is_sound_change(const StorageChange& change) noexcept {
  const bool versioned = change.kind == StorageChange::Kind::erase || change.version != 0;
  return !change.key.empty() && versioned && change.version < base::HybridClock::kLimit;
}

}  // namespace

MergeVerdict judge(const wire::Change& change, const std::optional<ExistingEntry>& existing, ClusterId from,
                   const base::ImplausibleVersions& wrong) noexcept {
  const bool is_brought = existing && from && existing->copy_of == mark_of_joiner(from);
  if (change.kind == StorageChange::Kind::erase) {
    return {.takes_effect = existing && (is_brought || existing->version == change.version)};
  }
  if (!existing || (from && existing->copy_of == from)) return {.takes_effect = true};
  if (existing->version == change.version) return {};
  const bool is_higher = change.version > existing->version;
  const bool is_wrong = change.version > wrong.above;
  const bool is_existing_wrong = wrong.contains(existing->version);
  const bool wins = is_brought || (is_wrong == is_existing_wrong ? is_higher : is_existing_wrong);
  return {.takes_effect = wins,
          .needs_new_version = wins != is_higher,
          .is_uncertain = !is_brought && (is_wrong || is_existing_wrong)};
}

bool is_sound(const wire::Changes& changes) noexcept {
  for (const StorageChange& change : changes) {
    if (!is_sound_change(change)) return false;
  }
  return true;
}

bool is_sound(const wire::MergeBatch& batch) {
  std::unordered_set<std::string_view> keys;
  return std::ranges::all_of(batch.changes, [&keys](const wire::Change& change) {
    return is_sound_change(view_of(change)) && keys.insert(change.key).second;
  });
}

std::optional<std::string_view> MergeResolver::next_key() const noexcept {
  if (next_ == batch_.changes.size()) return std::nullopt;
  return batch_.changes[next_].key;
}

void MergeResolver::decide(std::optional<StoredEntry> stored, const base::ImplausibleVersions& wrong) {
  DHT_ASSERT(next_ < batch_.changes.size());
  if (stored && batch_.mode == wire::MergeMode::check && is_next_put() && !came_from(*stored, batch_)) {
    // The entry keeps its version, too, because it may be a lock.
    const wire::Change& change = batch_.changes[next_++];
    if (!change.copy_of && change.value != stored->value.view()) has_conflict_ = true;
    return;
  }
  std::optional<ExistingEntry> existing;
  if (stored) existing = {stored->version, stored->copy_of};
  const MergeVerdict verdict = judge(batch_.changes[next_], existing, batch_.from, wrong);
  if (verdict.takes_effect) {
    effects_.push_back({.change = next_, .needs_new_version = verdict.needs_new_version});
  } else if (verdict.needs_new_version) {
    effects_.push_back({.change = next_, .needs_new_version = true, .kept = std::move(stored)});
  }
  if (verdict.is_uncertain) ++(verdict.takes_effect ? doubts_.replaced : doubts_.kept);
  ++next_;
}

std::vector<StorageChange> MergeResolver::effective() const {
  std::vector<StorageChange> changes;
  changes.reserve(effects_.size());
  for (const Effect& effect : effects_) {
    StorageChange& change = changes.emplace_back(view_of(batch_.changes[effect.change]));
    if (!effect.needs_new_version) continue;
    change.version = 0;
    change.copy_of = effect.kept ? effect.kept->copy_of : mark_of_joiner(batch_.from);
    if (effect.kept) {
      change.value = effect.kept->value.view();
      change.expires_at_ms = effect.kept->expires_at_ms;
    }
  }
  return changes;
}

}  // namespace dht::replica
