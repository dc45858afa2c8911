// MapHistory: a node's newest chosen map, and the differences that led to it. The node uses the history to send and
// receive maps as differences. Each change is encoded once, by its proposer, and decoded once by each other node.
//
// The oldest differences are dropped when all together are larger than a whole map.
//
// Pure. Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include <dht/cluster_map.h>

#include "wire/map_update.h"

namespace dht::cluster {

struct MapWithDigest {
  ClusterMapPtr map{};
  std::uint64_t digest = 0;
};

class MapHistory {
 public:
  explicit MapHistory(ClusterMapPtr chosen);

  const MapWithDigest& newest() const noexcept { return newest_; }
  /// The digest of the chosen map of `revision`, if this process has seen that map lately.
  std::optional<std::uint64_t> digest_at(Revision revision) const;
  /// True if all maps whose digests this process knows are later than `revision`.
  bool begins_after(Revision revision) const { return !digests_.empty() && revision < digests_.begin()->first; }
  /// Makes `chosen` the newest map. Drops all differences unless `chosen` is a later map of the same cluster.
  void add(const ClusterMapPtr& chosen);

  /// Returns `map` as differences from the map with the digest `base`. Without `base`, returns only the last
  /// difference. Returns nullopt if the whole map must be sent. `map` must be chosen, or later than `newest()`.
  std::optional<wire::MapUpdate> make_update(const ClusterMapPtr& map, std::optional<std::uint64_t> base);

  /// Returns the map that `update` describes. Returns null if a difference is malformed, or if none applies to
  /// `newest()` or to `other_base`. Does not change `newest()`, because the result may be only a proposal.
  ClusterMapPtr apply(const wire::MapUpdate& update, const MapWithDigest& other_base);

 private:
  struct HistoryStep {
    wire::MapDifference difference{};
    // The revision and the digest after the change.
    Revision revision = 0;
    std::uint64_t digest = 0;
  };

  /// A later map, and the changes that lead to it.
  struct Successor {
    MapWithDigest result{};
    std::vector<HistoryStep> changes{};

    void advance(ClusterMapPtr next, std::string difference);
  };

  static std::optional<Successor> apply_from(const MapWithDigest& base, const wire::MapUpdate& update);
  /// Makes `map` the `expected_` successor.
  void cache_successor(const ClusterMapPtr& map);

  MapWithDigest newest_;
  std::map<Revision, std::uint64_t> digests_;
  std::deque<HistoryStep> changes_;  ///< lead to `newest_`
  std::size_t bytes_ = 0;            ///< of the differences in `changes_`
  /// The successor of `newest_` that was sent or received last. Usually it is the next chosen map.
  std::optional<Successor> expected_;
};

}  // namespace dht::cluster
