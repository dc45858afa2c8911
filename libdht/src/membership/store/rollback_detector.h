// RollbackDetector: detects a data directory that lacks the node's last claims, for example because it was restored
// from a snapshot.
//
// Each node with durable storage counts its claims: its promises as a voter and its requests for a lease. The node
// stores the new count on disk before it tells other nodes of a claim. The other nodes remember the highest count that
// they have heard. If the node starts with a lower count, it has forgotten claims that others rely on.
//
// Two copies of a directory would count through the same numbers, so a copy that is cut off could reach a higher count
// than the serving copy. So a directory at a new address skips a large, random *gap* of counts. A count then shows
// which copy made it.
//
// Not detected: lost claims that no other node has stored yet (those of the last quarter of a lease, or more
// with slow disks), and a whole cluster that was restored to one earlier moment.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>

#include "membership/store/durable_record.h"
#include "wire/agreement.h"

namespace dht::cluster {

struct ClaimCounts {
  std::uint64_t own = 0;                         ///< how many claims the node has made
  std::map<NodeId, std::uint64_t> remembered{};  ///< for each other node: the highest count that it has told

  std::uint64_t of(NodeId node) const;
};
std::string encode(const ClaimCounts& claims);
/// Decodes the bytes from `encode`. Empty bytes mean no claims. Throws std::system_error with a sentence for people if
/// `bytes` are malformed.
ClaimCounts decode_claims(std::string_view bytes);

/// True if the count `remembered` is from another copy of the directory that has `claims` and `gap`. These two may come
/// from a delayed message.
bool is_of_other_copy(std::uint64_t remembered, std::uint64_t claims, const wire::ClaimGap& gap) noexcept;

class RollbackDetector {
 public:
  /// Continues with the counts that an earlier process of the node has stored. Without durable storage, a restart loses
  /// all counts, and `claims()` stays zero.
  RollbackDetector(Storage* storage, Scheduler& strand);

  /// Counts a claim that this node is about to make. Calls `then` with the new count when the count is on disk.
  void claim(Function<void(std::uint64_t claims)> then);
  /// Counts a claim, and stores it in the background. Other nodes may be told only `stored_claims()`.
  void claim();
  std::uint64_t claims() const noexcept { return claims_.own; }
  std::uint64_t stored_claims() const noexcept { return stored_claims_; }

  /// Continues with the stored `gaps`, and returns those to store. After a move, the next claim skips a new gap.
  const std::vector<wire::ClaimGap>& restore_gaps(std::vector<wire::ClaimGap> gaps, bool has_moved,
                                                  std::uint64_t random);
  wire::ClaimGap last_gap() const noexcept { return gaps_.empty() ? wire::ClaimGap{} : gaps_.back(); }
  /// True if this directory has never had the count that another node remembers of it.
  bool lacks(std::uint64_t remembered) const noexcept;

  /// Notes how many claims `node` has made. A single further claim is stored only with the next write.
  void remember(NodeId node, std::uint64_t claims);
  /// The highest number of claims that `node` has told, or zero.
  std::uint64_t remembered(NodeId node) const { return claims_.of(node); }
  /// For a forced recovery, which may have begun from older copies. The new leader tells the counts again.
  void forget_others() {
    claims_.remembered.clear();
    record_.note_change();
  }
  /// Forgets the counts of nodes that are not in `map`. The disk is updated only with the next change.
  void keep_only(const ClusterMap& map);

  /// Calls `then` when all changes so far are on disk.
  void when_durable(Function<void()> then);
  /// See DurableRecord.
  void when_durable_or_after(Duration patience, Function<void()> then) {
    record_.when_durable_or_after(patience, std::move(then));
  }
  std::optional<Instant> writing_since() const noexcept { return record_.writing_since(); }
  Duration usual_write_time() const { return record_.usual_write_time(); }
  void stop() { record_.stop(); }

 private:
  ClaimCounts claims_;
  std::vector<wire::ClaimGap> gaps_;
  std::uint64_t claims_in_flight_ = 0;  ///< the own count in the last write
  std::uint64_t stored_claims_ = 0;
  bool has_unstored_counts_ = false;
  DurableRecord record_;
};

}  // namespace dht::cluster
