// MergeResolver: decides which entries of a joining node take effect in a partition. See wire::MergeBatch.
//
// In a forced join, the newer entry of each key wins. But a version too far in the future comes from a wrong clock, and
// does not tell when the entry was written. So this entry loses, unless the other entry's version is also from a wrong
// clock. If the winner has the lower version, it gets a new version above both, because the versions of a key must
// always grow.
//
// Thread rule: pure functions and plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include <dht/storage.h>

#include "model/hybrid_clock.h"
#include "wire/replication.h"

namespace dht::replica {

/// The parts of a stored entry on which the decision depends.
struct ExistingEntry {
  Version version = 0;
  ClusterId copy_of{};
};

struct MergeVerdict {
  bool takes_effect = false;       ///< the joining node's change is applied; otherwise the partition's entry stays
  bool needs_new_version = false;  ///< the winner gets a new version
  bool is_uncertain = false;       ///< both sides have an entry, and one of the versions comes from a wrong clock

  bool operator==(const MergeVerdict&) const = default;
};

/// Decides whether a change of a joining node takes effect. The node comes from the cluster `from`.
/// - A put takes effect if it is newer than `existing`, or if `existing` is absent or an unchanged copy from `from`.
/// - An erase takes effect if it has the version of `existing`: this entry then came from the joining node.
/// - If a join from `from` has brought `existing` under a new version, every later change of the node takes effect.
MergeVerdict judge(const wire::Change& change, const std::optional<ExistingEntry>& existing, ClusterId from,
                   const base::ImplausibleVersions& wrong) noexcept;

/// False if a key is empty or a version is invalid. An erase may have version 0.
bool is_sound(const wire::Changes& changes) noexcept;
/// Like the function above, but also false if the batch names a key twice.
bool is_sound(const wire::MergeBatch& batch);

/// Counts the conflicts between a joining node's entries and the cluster's that no user has decided.
struct MergeConflicts {
  std::uint64_t kept = 0;      ///< a version came from a wrong clock, and the cluster's entry was kept
  std::uint64_t replaced = 0;  ///< the same, but the joining node's entry replaced it

  MergeConflicts& operator+=(const MergeConflicts& more) noexcept {
    kept += more.kept;
    replaced += more.replaced;
    return *this;
  }
  bool operator==(const MergeConflicts&) const = default;
};

/// Decides one batch, change by change.
class MergeResolver {
 public:
  explicit MergeResolver(wire::MergeBatch batch) : batch_(std::move(batch)) {}

  const wire::MergeBatch& batch() const noexcept { return batch_; }
  /// The key whose entry must be read for the next decision; nullopt when all changes are decided.
  std::optional<std::string_view> next_key() const noexcept;
  /// True if the next change is a put. There must be a next change.
  bool is_next_put() const noexcept { return batch_.changes[next_].kind == StorageChange::Kind::put; }
  /// Decides the next change. `stored` is the partition's entry for `next_key()`.
  void decide(std::optional<StoredEntry> stored, const base::ImplausibleVersions& wrong);
  /// The changes to apply. They refer to the bytes of this object. A put with version zero needs a new version.
  std::vector<StorageChange> effective() const;
  MergeConflicts doubts() const noexcept { return doubts_; }
  /// True if the batch must fail, because it has another value for a key and may not replace the partition's value.
  bool has_conflict() const noexcept { return has_conflict_; }

 private:
  struct Effect {
    std::size_t change = 0;  ///< index of the change in the batch
    bool needs_new_version = false;
    std::optional<StoredEntry> kept{};  ///< the partition's entry, if it stays and gets a new version
  };

  wire::MergeBatch batch_;
  std::size_t next_ = 0;
  std::vector<Effect> effects_;
  MergeConflicts doubts_;
  bool has_conflict_ = false;
};

}  // namespace dht::replica
