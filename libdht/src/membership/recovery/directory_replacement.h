// DirectoryReplacement: replaces a damaged data directory, if the storage allows that (`ReplacementStatus`).
//
// In each round the node tries the join that its successor will need, and then asks the leader
// (leader/integrity/replacements.h). After a yes it tells its storage to set the files aside, and ends. The next Node
// joins as a new member, and removes the old files when that is safe (old_files.h).
//
// Thread rule: the membership's strand.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "membership/bootstrap/found_peers.h"
#include "membership/member/local_member.h"
#include "membership/member/survey.h"

namespace dht::cluster {

class DirectoryReplacement {
 public:
  using Handler = Function<void(const std::string& message)>;

  /// `seeds` has the recent answers of the seed addresses. `on_wait` learns what a node with an unreadable directory
  /// waits for. `restart` must end this node.
  DirectoryReplacement(LocalMember& member, const FoundPeers& seeds, Handler on_wait, Handler restart)
      : member_(member), seeds_(seeds), on_wait_(std::move(on_wait)), restart_(std::move(restart)) {}

  /// `is_settled` is true for a member that is neither joining nor leaving.
  void on_tick(bool holds_lease, bool is_settled);

 private:
  Storage& storage() const { return *member_.options().storage; }
  void remove_old_files_if_due(const ReplacementStatus& status);
  void look_for_leader();
  /// Empty if a new node with this node's seed addresses would find the cluster of `table`, or any cluster if zero.
  std::string seed_obstacle(ClusterId table) const;
  void try_join(const ClusterMapPtr& map);
  std::string obstacle(const ClusterMap& map) const;
  void ask(const ClusterMapPtr& map);
  void on_answer(const ClusterMapPtr& map, const Greeting& greeting);
  bool is_removed_from(const ClusterMap& map) const;
  void tell_wait(const std::string& state, bool names_damage = false);

  LocalMember& member_;
  const FoundPeers& seeds_;
  Handler on_wait_;
  Handler restart_;
  Survey survey_{member_};
  Instant next_look_{Duration::min()};
  Instant waiting_since_ = member_.scheduler().now();  ///< the time of a verification does not count
  Instant leader_heard_ = waiting_since_;
  std::optional<Instant> removable_since_;
  bool is_trying_join_ = false;
  std::optional<std::string> join_obstacle_;  ///< of this round; nullopt if the join could not be tried
  std::vector<CopyFault> faults_;             ///< from the leader's last answer
  std::error_code failure_;                   ///< of `Storage::request_set_aside`
};

}  // namespace dht::cluster
