// LeaderActions: what the owner of a Leader must do after an event. LeaderOptions: the settings of a Leader.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>
#include <dht/symptom.h>

#include "wire/control.h"

namespace dht::cluster {

/// Identifies a call that waits for its answer. The Leader's owner gives each call a unique number.
using Ticket = std::uint64_t;

struct LeaderOptions {
  Duration lease{};                                   ///< the length of a lease, from the cluster's settings
  std::optional<std::uint32_t> max_moves_per_node{};  ///< see NodeOptions
  /// How long to wait for an absent durable member before its copies are replaced. It may return with these copies.
  Duration return_patience{0};
  /// The leader refuses a joining node whose clock is further ahead than this: its entries would replace newer entries.
  std::uint64_t max_clock_skew_ms = 60'000;
  std::uint64_t seed = 0;                       ///< a new random number for each Leader
  std::vector<Symptom> symptoms{};              ///< the last list that this node has got from a former leader
  Duration cluster_time{0};                     ///< when the leader begins
  std::vector<Warning> warnings{};              ///< like `symptoms`
  bool balances_bytes = true;                   ///< see NodeOptions::balance_bytes
  std::optional<Duration> protocol_raise_in{};  ///< like `symptoms`
};

struct LeaderActions {
  struct Reply {
    Ticket ticket = 0;
    wire::Answer answer{};  ///< the owner sets its `id`
  };
  struct Order {
    NodeId primary{};
    std::vector<wire::HandOverOrder> hand_overs{};
  };

  ClusterMapPtr propose{};       ///< write this map to the register if the register has the previous revision
  std::vector<NodeId> push{};    ///< send `Leader::map()` to these nodes
  std::vector<Order> orders{};   ///< send these orders to the primaries
  std::vector<Reply> replies{};  ///< each ticket is answered exactly once
};

}  // namespace dht::cluster
