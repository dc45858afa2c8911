// SentinelGossip: what the Sentinel ports of two members tell each other. A question and its answer have the same form.
//
// Thread rule: plain values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/types.h>

namespace dhtd::redis {

/// The greater of two choices wins. The revision comes first, because terms begin again if all Sentinels restart.
struct MasterChoice {
  dht::Revision revision = 0;  ///< older maps say nothing about this choice
  std::uint64_t term = 0;      ///< zero if no choice is known
  dht::NodeId member{};
  bool has_ended = false;  ///< stays true if the member returns

  auto operator<=>(const MasterChoice&) const = default;
  bool is_vacant() const noexcept { return term == 0 || has_ended; }
};

struct SentinelGossip {
  dht::ClusterId cluster{};
  dht::NodeId sender{};
  MasterChoice choice{};
  bool is_candidate = false;         ///< the sender could become the master
  bool is_in_sync = false;           ///< the sender has compared its choice with others since it became ready
  std::vector<std::string> names{};  ///< a client may ask for a name at one node, and subscribe at another

  bool operator==(const SentinelGossip&) const = default;
};

/// Tells gossip from the other queries between members.
bool is_sentinel_gossip(std::string_view bytes) noexcept;
std::string encode_gossip(const SentinelGossip& gossip);
std::optional<SentinelGossip> decode_gossip(std::string_view bytes);

}  // namespace dhtd::redis
