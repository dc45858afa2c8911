// ClusterBroker: the pub/sub of a node. It sends each message to all other members, and gives the messages of all
// members to the subscribers of this node. libdht/doc/reference/pubsub.md has the promises.
//
// Every member gets every message, so a subscription is local, and nodes need not agree on who listens to what.
// Messages are numbered (Outbox). A receiver drops the numbers that it has had, and those that come too early because
// the sender had not noticed a broken connection yet. A gap in the numbers ends all subscriptions of the receiver.
//
// The sender may crash before it can report a gap. So a node also ends its subscriptions when it sees itself down or
// excluded, or has had no lease for longer than an election takes. It then begins a new stream, so that its own failed
// messages are no gap for others. Senders wait two leases for an excluded member, which may not know of its exclusion
// until then. A node that stops goes on publishing after it is marked down or removed, because it still gets maps.
//
// The first subscription of a node waits for a Census. Each member answers with its last number, once its own map has
// the node. Otherwise a member with an older map could publish past a new node. A member that joins later begins with
// the number 1. The census does not ask a member that is down, although that member may still publish with an old map.
// So a sender begins a message only while it holds a lease, or has stopped in order. It answers the publisher only once
// its map is as new as that of each acknowledgement.
//
// Thread rule: all methods may be called from any thread. The broker may outlive its node: after `stop` it uses none of
// its parts.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/log.h>
#include <dht/metrics.h>
#include <dht/scheduler.h>
#include <dht/transport.h>

#include "pubsub/broker.h"
#include "pubsub/effects.h"
#include "pubsub/frames.h"
#include "pubsub/outbox.h"

namespace dht::pubsub {

/// Asks every other member for its subscribers. It waits for each member as long as this one is in the list.
/// Thread rule: its broker's lock guards it.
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

class ClusterBroker final : public Broker {
 public:
  struct Parts {
    NodeId self;
    Scheduler& scheduler;
    Transport& transport;
    RequestMemory& memory;
    NodeMetrics& metrics;
    std::size_t max_payload_bytes;
    LogSink log;
    std::function<void()> wake;         ///< makes the node call `run` soon; called under the broker's lock
    std::function<bool()> holds_lease;  ///< called under the broker's lock
  };

  explicit ClusterBroker(Parts parts) : parts_(std::move(parts)) {}

  void publish(Message message, std::chrono::milliseconds deadline, PublishHandler handler) override;
  void subscribe(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics, std::chrono::milliseconds deadline,
                 ConfirmHandler handler) override;
  void unsubscribe(const Inbox& inbox, std::span<const Topic> topics) override;
  void count(TopicQuery query, std::chrono::milliseconds deadline, CountHandler handler) override;

  /// Call this whenever one of them changes. `map` is null while the node has no cluster.
  /// While the node `is_listening` for a greeting of its former cluster, calls wait.
  void set_view(ClusterMapPtr map, const std::set<NodeId>& excluded, bool is_listening = false);
  /// Call this at least once a second, and often while `needs_run`.
  void run();
  bool needs_run() const;
  /// See `MembershipCallbacks::unresponsive_peers`. A link between members without partitions has no other traffic.
  void add_unresponsive_peers(Instant now, std::set<NodeId>& peers) const;
  /// From now on the node still publishes and counts when it is marked down or removed.
  void expect_stop(bool is_expected);
  /// True if the node is marked down or removed, as `expect_stop` has announced.
  bool has_departed() const;
  void stop();

  /// True for the frames that the next two methods take.
  static bool takes(Lane lane, Frame frame) noexcept;
  void on_request(const LinkInfo& from, Frame frame);
  void on_reply(const Peer& peer, Frame frame);
  void on_broken(const Peer& peer, ConnectionId connection);

 private:
  struct OpenCensus {
    Census census;
    Instant deadline;
    CountHandler handler;
  };
  struct Unconfirmed {
    Instant deadline;
    ConfirmHandler handler;
  };

  using Exclusions = std::map<NodeId, Instant>;  ///< since when this node knows of each

  std::error_code refusal() const;
  /// True while a restarted node waits to be marked up. Calls then wait, as operations on keys do.
  bool is_starting() const;
  void end_start(Effects& effects);
  void end_start_if_overdue(Instant now, Effects& effects);
  void end_subscriptions_if_departed(Effects& effects);
  bool knows_its_exclusion(NodeId member) const;
  std::error_code begin_use(Effects& effects);
  Instant deadline_after(std::chrono::milliseconds time) const;
  void update_members(Effects& effects);
  void end_censuses(Effects& effects);
  void end_all(std::error_code error, std::string_view cause, Effects& effects);
  void close_subscribers(std::error_code reason, std::string_view cause, Effects& effects);
  bool receive(const LinkInfo& from, std::string_view payload, Effects& effects);
  bool answer_census(const LinkInfo& from, std::string_view payload, Effects& effects);
  void take_census_reply(NodeId member, const CensusReplyFrame& reply, Effects& effects);

  const Parts parts_;

  mutable std::mutex mutex_;  // guards the members below
  ClusterMapPtr map_;
  Exclusions excluded_;
  Instant lease_held_at_{};
  std::optional<Instant> lease_lost_at_;
  bool is_isolated_ = false;
  bool has_started_ = false;
  bool expects_stop_ = false;
  bool has_departed_ = false;
  bool is_stopped_ = false;
  bool is_used_ = false;       ///< until then a new map costs nothing
  std::vector<Peer> members_;  ///< the others that get messages

  SubscriberTable subscribers_;
  /// Without a lease this node may be marked down, and then a new subscriber does not ask it for its position.
  Outbox outbox_{parts_.transport, subscribers_, [this] { return has_departed_ || parts_.holds_lease(); }};
  bool is_listening_ = false;
  std::vector<Outbox::Publication> deferred_;  ///< while `is_starting`
  std::map<NodeId, StreamPosition> received_;
  /// True once `received_` has a position of every member, so that a later gap shows.
  bool knows_positions_ = false;
  std::optional<Census> position_census_;
  std::uint64_t position_census_id_ = 0;
  std::vector<Unconfirmed> unconfirmed_;  ///< they wait for `knows_positions_`
  std::map<std::uint64_t, OpenCensus> censuses_;
  std::uint64_t last_census_id_ = 0;
};

}  // namespace dht::pubsub
