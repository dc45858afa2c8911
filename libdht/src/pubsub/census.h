// Census: asks every other member for its subscribers. It waits for each member as long as this one is in the list.
//
// Thread rule: its broker's lock guards it.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include <dht/scheduler.h>
#include <dht/transport.h>

#include "pubsub/frames.h"

namespace dht::pubsub {

class Census {
 public:
  /// `counts` are those of this node.
  Census(const CensusFrame& request, SubscriberCounts counts, Instant now)
      : request_(encode(request)), counts_(std::move(counts)), began_at_(now) {}

  /// Asks the members that were not asked yet, or whose answer will not come.
  void ask(std::span<const Peer> members, Transport& transport);
  /// Returns true if the reply counts.
  bool on_reply(NodeId member, const CensusReplyFrame& reply);
  void on_broken(ConnectionId connection);
  bool is_complete(std::span<const Peer> members) const;
  /// Adds each of `members` whose answer has been missing since `time`.
  void add_members_silent_since(Instant time, std::span<const Peer> members, std::set<NodeId>& silent) const;
  std::size_t request_bytes() const noexcept { return request_.size(); }
  SubscriberCounts& counts() noexcept { return counts_; }

 private:
  struct Asked {
    ConnectionId connection = 0;
    bool has_answered = false;
  };

  bool has_answered(NodeId member) const;

  std::string request_;
  SubscriberCounts counts_;
  Instant began_at_;
  std::map<NodeId, Asked> asked_;
};

}  // namespace dht::pubsub
