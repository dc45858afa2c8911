// RememberedMembers: keeps this node's member file in step with its cluster.
//
// A node that has always been alone has no file. A node in memory has none while it is the only member, because its
// table ends with it. The file of another node, or of another directory, stays until this node has members to write.
//
// Thread rule: the membership's strand.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <dht/function.h>

#include "membership/context/member_context.h"
#include "membership/store/remembered_cluster.h"

namespace dht::cluster {

class RememberedMembers {
 public:
  /// Reads the file.
  explicit RememberedMembers(const MemberContext& member);

  /// False if the node keeps no member file. The other methods then do nothing.
  bool is_enabled() const noexcept { return file_ != nullptr; }
  /// What the file meant at the start of this process.
  FileClaim claim() const noexcept { return claim_; }
  wire::Referral referral() const { return remembered_.referral(); }

  /// Call this for each map of a cluster in which this node is a member.
  void follow(const ClusterMap& map);
  /// Another member has left on request.
  void note_leave(const Address& address);
  /// This node has left on request.
  void forget();
  /// Calls `then` when all changes so far are on disk or have failed, perhaps before this function returns.
  void when_written(Function<void()> then);
  /// Repeats a failed write from time to time.
  void on_tick();
  void stop();

 private:
  void want(std::optional<std::string> text);
  void write();
  void on_written(const Status& status);

  const MemberContext& member_;
  detail::MemberFile* const file_;
  FileClaim claim_ = FileClaim::none;
  RememberedCluster remembered_;
  std::optional<std::string> wanted_;   ///< nullopt: no file
  std::optional<std::string> written_;  ///< what the last write was given
  bool is_own_ = false;                 ///< this node may remove the file
  bool is_writing_ = false;
  std::optional<Instant> failed_at_;  ///< set if the last write has failed
  bool is_stopped_ = false;
  std::vector<Function<void()>> waiting_;
};

}  // namespace dht::cluster
