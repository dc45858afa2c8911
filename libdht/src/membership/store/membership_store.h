// MembershipStore: stores what a node must know of its membership after a restart: its id, the newest map of its
// cluster, and its promises as a voter. All three are in one record, so that they always match. Without durable storage
// nothing is stored.
//
// Thread rule: the membership's strand. The strand outlives the store, and runs no task of a destroyed store.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/storage.h>
#include <dht/types.h>

#include "agreement/acceptor.h"
#include "agreement/founding.h"
#include "membership/store/durable_record.h"

namespace dht::cluster {

struct StoredMembership {
  NodeId id{};
  ClusterMapPtr map{};
  agreement::AcceptorState voter{};  ///< the node's state as a voter in the cluster of `map`
  /// True if the node has a new `id`, because its directory did not match the old id. The node then joins as a new
  /// member.
  bool is_renewed = false;
  /// The node's votes on a founding. Set only while the node has no cluster; then nobody uses the cluster of `map`.
  std::optional<agreement::FoundingVoterState> founding{};
  /// How far the cluster's time was ahead of the node's wall clock.
  std::chrono::milliseconds time_ahead_of_wall{0};
  bool has_left = false;     ///< see `MembershipOrigin::has_left`
  bool keeps_table = false;  ///< the same
  ClusterId refused_for{};   ///< the table of another cluster, for whose sake this node refuses clients
  ClusterId tolerated{};     ///< the table of another cluster, beside which a user has told this node to serve
};

/// The highest `least_protocol` of the stored maps, of which one may not be chosen yet.
inline std::uint16_t least_protocol_of(const StoredMembership& stored) noexcept {
  return std::max(stored.map->least_protocol, stored.voter.map ? stored.voter.map->least_protocol : kBaseProtocol);
}

/// Decodes the bytes of a `kNodeRecord`. Returns nullopt if they are malformed.
std::optional<StoredMembership> decode_remembered(std::string_view bytes);

/// Returns the membership that an earlier process of the node has stored, or nullopt. No MembershipStore may use
/// `storage` during this call. Throws std::system_error with Errc::corrupt if the record is malformed, and
/// std::invalid_argument if the storage has entries of a static membership.
std::optional<StoredMembership> recall(Storage& storage);

/// The encodings of the last two maps. A voter writes each map three times: as accepted, as chosen, and beside the
/// next.
class EncodedMaps {
 public:
  /// The result is valid until the next call.
  std::string_view of(const ClusterMapPtr& map);

 private:
  struct Encoded {
    ClusterMapPtr map{};
    std::string bytes{};
  };

  Encoded last_;
  Encoded previous_;
};

class MembershipStore {
 public:
  /// If `storage` is null or not durable, nothing is stored.
  MembershipStore(Storage* storage, Scheduler& strand);

  bool is_durable() const noexcept { return record_.is_durable(); }
  /// Replaces the whole record by `all`, for a node that founds or enters a cluster. Keeps `time_ahead_of_wall`.
  /// Keeps `refused_for` and `tolerated`, unless the node enters another table.
  void keep(StoredMembership all);
  /// Stores a newer map of the cluster. Ignores maps of other clusters.
  void keep_map(const ClusterMapPtr& map);
  /// Makes the cluster of a node that has left an ordinary one.
  void forget_leave();
  /// Makes the cluster of one of a node without a cluster an ordinary one.
  void end_seeking();
  void keep_refusal(ClusterId table);
  /// Ends a refusal, and forbids a new one for `table`.
  void tolerate(ClusterId table);
  void keep_voter(const agreement::AcceptorState& voter);
  /// Stores the difference, if it differs from the stored one by more than a second.
  void keep_time(std::chrono::milliseconds ahead_of_wall);
  void keep_founding(const agreement::FoundingVoterState& founding);
  /// Calls `then` when all changes so far are on disk, perhaps before this function returns.
  void when_durable(Function<void()> then) { record_.when_durable(std::move(then)); }
  void stop() { record_.stop(); }
  /// See `MembershipOrigin::has_left`, but also for this process, and without durable storage.
  bool has_left() const noexcept { return all_.has_left; }
  bool is_seeking() const noexcept { return all_.founding.has_value(); }
  bool keeps_table() const noexcept { return all_.has_left && all_.keeps_table; }
  ClusterId refused_for() const noexcept { return all_.refused_for; }
  ClusterId tolerated() const noexcept { return all_.tolerated; }
  /// Null until the first `keep`.
  const ClusterMapPtr& map() const noexcept { return all_.map; }

 private:
  void note_change();

  Storage* const storage_;
  std::uint16_t format_protocol_ = kBaseProtocol;  ///< the version for which the format was raised
  StoredMembership all_;
  EncodedMaps encoded_;
  DurableRecord record_;
};

}  // namespace dht::cluster
