// Sentinel: answers the clients of Redis Sentinel on the ports that also serve data. There a ready node names itself.
// For the port on which all nodes agree, see SentinelPort.
//
// Clients ask the first Sentinel of their list, so a shuffled list spreads them. A node that stops or leaves names
// another member. A node without a lease, or one that has left, answers LOADING. One switch may be announced twice.
// Every token may subscribe to +switch-master, and only the role `operate` may publish there.
//
// Thread rule: `watch_members` from one thread at a time; the other methods from any thread.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <dht/table.h>

#include "admin/cluster_admin.h"

namespace dhtd::redis {

using AnnouncedNames = std::set<std::string, std::less<>>;
/// Adds a name that a client has used, within limits. `listed` of the names are from --sentinel-names.
void add_announced_name(AnnouncedNames& names, std::string_view name, std::size_t listed);
/// The text of a message on +switch-master.
std::string switch_announcement(std::string_view name, const dht::Address& from, const dht::Address& to);

class Sentinel {
 public:
  /// The references must outlive this object. Without `names` the only listed name is "mymaster".
  Sentinel(const ClusterAdmin& admin, dht::Table& table, std::vector<std::string> names);

  /// Nullopt if this node has no lease, has left, or knows no ready member.
  std::optional<dht::NodeRecord> master() const;
  /// The other active members.
  std::vector<dht::NodeRecord> other_members() const;
  const std::vector<std::string>& listed_names() const noexcept { return listed_names_; }
  /// Switches are announced for this name, too.
  void note_name(std::string_view name);

  /// From now on this node names another member.
  void announce_stop();
  /// Call this regularly. Announces a switch if this node leaves. The leader also announces one for a member that has
  /// failed, whose clients may not notice that.
  void watch_members();

 private:
  void announce_own_end();
  void announce(const dht::NodeRecord& from, const dht::NodeRecord& to);

  const ClusterAdmin& admin_;
  dht::Table& table_;
  const std::vector<std::string> listed_names_;
  std::atomic<bool> is_stopping_ = false;
  dht::ClusterMapPtr watched_map_;
  std::atomic<bool> has_announced_own_end_ = false;
  std::mutex mutex_;  // guards the member below
  AnnouncedNames announced_names_;
};

}  // namespace dhtd::redis
