// ForgetRequests: operators' requests to remove members that are down and will not return.
//
// If only forgotten members hold a partition, the request needs force. The partition then goes on with the newest old
// copy of another member, or begins empty if there is none. So all other members that can have old copies must first
// report them. If one of them is down, the leader refuses the request, because that member may have a newer copy.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "leader/leader_context.h"
#include "map/map_change.h"
#include "wire/control.h"

namespace dht::cluster {

class ForgetRequests {
 public:
  /// The call is in `WaitingCalls` already, and may be answered immediately.
  void ask(const wire::Call& call, const LeaderContext& context);

  /// Decides which requests can be carried out now. The functions below use the result.
  void judge(const LeaderContext& context);
  /// True if a request still waits for reports of old copies.
  bool await_reports() const;
  /// True for a member that is being forgotten.
  bool concerns(NodeId node) const;
  /// Removes the forgotten members from the map, and gives their partitions to active members that are not in
  /// `ineligible`. Does nothing as long as a forgotten member has a vote.
  void carry_out(const LeaderContext& context, const std::set<NodeId>& ineligible, MapChange& change);
  void answer(const LeaderContext& context);

 private:
  struct ForgetRequest {
    std::string list{};  ///< the list of names, as the operator gave it
    std::vector<NodeId> nodes{};
    std::uint64_t wall_ms = 0;
    /// Reports that were made with an older map may list other copies than the members have.
    Revision asked_at = 0;
    bool keeps_last_copies = false;
    bool is_due = false;
    std::string refusal{};                 ///< why the request cannot be carried out; empty if it can
    std::optional<Revision> removed_at{};  ///< the first map revision without these members
    std::set<PartitionId> reopened{};      ///< partitions that go on with an old copy
    std::set<PartitionId> begun_empty{};
    std::map<PartitionId, PartitionRecord> orphans{};  ///< the partitions that only these members hold

    bool names(NodeId node) const;
    void find_orphans(const ClusterMap& map);
  };

  static void remove(ForgetRequest& forget, const LeaderContext& context, std::map<NodeId, std::size_t>& holders,
                     MapChange& change);

  std::map<NodeId, ForgetRequest> forgets_;  ///< by calling node
};

}  // namespace dht::cluster
