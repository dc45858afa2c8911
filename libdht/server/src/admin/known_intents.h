// KnownIntents: the old intents of all members, as their primaries have last reported them. So any node can tell at
// once why a request for a locked key has failed. The doctor keeps the reports current.
//
// Thread rule: may be used from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

#include "base/mutex.h"
#include "base/old_intent.h"

namespace dhtd {

class KnownIntents {
 public:
  /// Replaces the member's report.
  void set(dht::NodeId member, std::vector<dht::base::OldIntent> intents, dht::Instant valid_until);
  void erase_expired(dht::Instant now);
  bool empty() const;

  // Each of these returns the oldest intent that matches, without its `keys`. An intent counts only if `map` has its
  // reporter as the primary.

  /// `key` has the prefix of its database.
  std::optional<dht::base::OldIntent> of_key(std::string_view key, const dht::ClusterMap& map) const;
  std::optional<dht::base::OldIntent> of_slot(std::uint32_t slot, const dht::ClusterMap& map) const;
  std::optional<dht::base::OldIntent> oldest(const dht::ClusterMap& map) const;

 private:
  struct LockedKey {
    dht::base::KeyFingerprint key = 0;
    std::size_t intent = 0;  ///< an index into `Report::intents`
  };
  struct Report {
    std::vector<dht::base::OldIntent> intents{};
    std::vector<LockedKey> keys{};  ///< sorted
    dht::Instant valid_until{};
  };

  std::optional<dht::base::OldIntent> oldest_between(dht::base::KeyFingerprint first, dht::base::KeyFingerprint end,
                                                     const dht::ClusterMap& map) const;

  mutable dht::base::Mutex mutex_;
  std::map<dht::NodeId, Report> reports_ DHT_GUARDED_BY(mutex_);
};

/// Null if `map` lacks the partition or its primary.
const dht::NodeRecord* primary_of(dht::PartitionId partition, const dht::ClusterMap& map);

/// Sentences that name the transaction and its home, and say what to do. They name no key.
std::string describe_intent(const dht::base::OldIntent& intent, const dht::ClusterMap& map);

/// Sentences for a failed request whose keys are unknown. They begin with a blank. Empty if no old intent is known.
std::string hint_at_intents(const KnownIntents& intents, const dht::ClusterMap& map);

}  // namespace dhtd
