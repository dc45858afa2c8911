// ChangeRequests: asks the leader for the changes that the node's user requests, and waits until they are in force.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <variant>

#include <dht/membership.h>

#include "membership/drivers/leader_calls.h"

namespace dht::cluster {

struct RaiseProtocol {};
struct ForgetMembers {
  std::string names{};
  bool is_forced = false;
  bool have_ended = false;  ///< they had their entries in memory, and their processes are known to be gone

  bool operator==(const ForgetMembers&) const = default;
};
using ClusterChange = std::variant<RaiseProtocol, ForgetMembers, CopyCounts>;

class ChangeRequests {
 public:
  ChangeRequests(LocalMember& member, LeaderCalls& leader_calls) noexcept
      : member_(member), leader_calls_(leader_calls) {}

  void start(const ClusterChange& change, StatusHandler handler);
  /// Call this after a new map. Ends the requests that the map decides, and warns of outdated options.
  void on_map();
  void end_all(const Status& status);

 private:
  struct Request {
    ClusterChange change{};
    ClusterId table{};
    std::uint32_t minimum = 0;  ///< of copies; zero until the leader has accepted the request
    StatusHandler handler{};
  };

  void set_copies(std::uint64_t id, CopyCounts counts);
  void ask(wire::Call call, Duration patience, Function<void(wire::Answer)> handler);
  void forget_next();
  void raise_protocol();
  /// Ends the requests that share one call.
  void end_if(Function<bool(const ClusterChange&)> is_answered, const Status& status);
  void on_answer(std::uint64_t id, const wire::Answer& answer);
  void end(std::uint64_t id, const Status& status);
  void warn_of_options(const ClusterMap& map);

  LocalMember& member_;
  LeaderCalls& leader_calls_;
  std::map<std::uint64_t, Request> requests_;
  std::uint64_t last_id_ = 0;
  CopySettings checked_{};  ///< the settings that the options were last compared with
};

}  // namespace dht::cluster
