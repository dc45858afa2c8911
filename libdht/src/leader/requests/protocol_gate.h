// ProtocolGate: decides when the map's least protocol version is raised. That ends the option of going back to an older
// release, so the leader does it only on request, and only while every node of the map is known to be ready for it.
//
// Thread rule: that of the Leader.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "leader/leader_context.h"
#include "map/map_change.h"
#include "wire/control.h"

namespace dht::cluster {

class ProtocolGate {
 public:
  /// The answer has the map once its version is high enough. Until then it says "try later", or names the obstacles.
  wire::Answer ask(std::uint16_t version, const LeaderContext& context);
  /// Raises the version, if that was requested and is still possible.
  void raise(const LeaderContext& context, MapChange& change);

 private:
  std::uint16_t wanted_ = 0;
};

/// Returns nullopt if every node of the map is ready for `version`.
std::optional<wire::Answer> find_protocol_obstacle(std::uint16_t version, const LeaderContext& context);
/// Returns " ACTION: NAMES.", or nothing if there are no names.
std::string advice_on(std::string_view action, std::vector<std::string> names);
/// For a leader that does not know the request.
wire::Answer refusal_by_old_leader(std::string_view name);

}  // namespace dht::cluster
