// Census: asks every other member for its subscribers. It waits for each member as long as this one is in the list.
//
// Thread rule: its broker's lock guards it.
#pragma once

#include <cstdint>
#include <map>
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
  Census(const CensusFrame& request, SubscriberCounts counts) : request_(encode(request)), counts_(std::move(counts)) {}

  /// Asks the members that were not asked yet, or whose answer will not come.
  void ask(std::span<const Peer> members, Transport& transport);
  /// Returns true if the reply counts.
  bool on_reply(NodeId member, const CensusReplyFrame& reply);
  void on_broken(ConnectionId connection);
  bool is_complete(std::span<const Peer> members) const;
  std::size_t request_bytes() const noexcept { return request_.size(); }
  SubscriberCounts& counts() noexcept { return counts_; }

 private:
  struct Asked {
    ConnectionId connection = 0;
    bool has_answered = false;
  };

  std::string request_;
  SubscriberCounts counts_;
  std::map<NodeId, Asked> asked_;
};

}  // namespace dht::pubsub
