// CopyRequests: carries out `Node::set_copies`. It asks the leader, and then waits until the minimum is in force.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstdint>
#include <map>

#include <dht/membership.h>

#include "membership/local_member.h"

namespace dht::cluster {

class CopyRequests {
 public:
  explicit CopyRequests(LocalMember& member) noexcept : member_(member) {}

  void start(CopyCounts counts, StatusHandler handler);
  /// Call this after a new map. Ends the requests that the map decides, and warns of outdated options.
  void on_map();
  void end_all(const Status& status);

 private:
  struct Request {
    ClusterId table{};
    std::uint32_t minimum = 0;  ///< zero until the leader has accepted the request
    StatusHandler handler{};
  };

  void on_answer(std::uint64_t id, const wire::Answer& answer);
  void end(std::uint64_t id, const Status& status);
  void warn_of_options(const ClusterMap& map);

  LocalMember& member_;
  std::map<std::uint64_t, Request> requests_;
  std::uint64_t last_id_ = 0;
  CopySettings checked_{};  ///< the settings that the options were last compared with
};

}  // namespace dht::cluster
