// MasterElection: lets the members with a Sentinel port agree on one of them, the master. It does no I/O.
//
// The choice lives only in memory, and spreads by gossip. It ends when the master stops, or is not active in the map.
// Then each candidate polls the others, and chooses itself unless it hears of a newer choice, or from a candidate with
// a lower id. A question carries its sender's state, too, so two candidates that reach each other do not both win. If
// they do not, the greater choice wins later. That costs clients a switch but no data, because any member serves all
// keys.
//
// A node that was unready or paused may have missed a switch, so it polls before it names a master again.
//
// The choice is not derived from the map, because it would then change when a member returns. It is not stored in the
// table, because a flush would erase it.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

#include "redis/topology/sentinel_gossip.h"

namespace dhtd::redis {

class MasterElection {
 public:
  struct Facts {
    dht::NodeId self{};
    dht::ClusterMapPtr map{};
    dht::Instant now{};
    bool is_ready = false;
    bool is_stopping = false;
  };
  /// The members that must get `gossip()`.
  using Recipients = std::set<dht::NodeId>;

  /// Call this several times a second, and after `hear`.
  Recipients advance(Facts facts);
  /// For an answer, `poll` is what `poll_number` returned when the question was sent. For a question it is zero.
  void hear(const SentinelGossip& gossip, std::uint64_t poll);

  SentinelGossip gossip() const;
  std::uint64_t poll_number() const noexcept { return poll_number_; }
  /// The last master that this node has known. It stays until its successor is known.
  const std::optional<dht::NodeRecord>& master() const noexcept { return master_; }
  /// False if other members may name another master.
  bool is_current() const noexcept { return is_in_sync_ && master_ && master_->id == choice_.member; }

 private:
  struct Poll {
    dht::Instant deadline{};
    std::set<dht::NodeId> answered{};
    bool has_better_candidate = false;
  };

  void observe(Facts facts);
  void adopt(const MasterChoice& choice);
  /// Returns the members that must be asked.
  Recipients run_poll(bool repeats);
  Recipients regular_recipients();
  /// The other members with a Sentinel port that are not down.
  Recipients peers() const;
  bool is_eligible(dht::NodeId member) const;

  Facts facts_;
  dht::ClusterId cluster_{};
  MasterChoice choice_;
  std::optional<dht::NodeRecord> master_;
  std::optional<Poll> poll_;
  std::uint64_t poll_number_ = 0;
  dht::Instant next_gossip_{};
  dht::NodeId last_recipient_{};
  bool is_candidate_ = false;
  bool is_in_sync_ = false;
};

}  // namespace dhtd::redis
