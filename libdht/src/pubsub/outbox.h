// Outbox: the messages that this node has published, until every other member has acknowledged them. After a broken
// connection it sends them again. If it gives a message up, it tells the member the number of its last one, so that the
// member sees the gap.
//
// The publisher is answered only after all acknowledgements. Otherwise a crash of this node could lose an acknowledged
// message, and no subscriber would notice. A message is given up at its deadline, and for a member that is down. Each
// frame tells up to which number this node has *settled*. A receiver that lacks this number has a gap.
//
// Thread rule: its broker's lock guards it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <system_error>

#include <dht/scheduler.h>
#include <dht/table.h>
#include <dht/transport.h>

#include "base/accounting/request_memory.h"
#include "pubsub/effects.h"
#include "pubsub/frames.h"
#include "pubsub/subscriber_table.h"

namespace dht::pubsub {

inline constexpr Lane kPubSubLane = Lane::replication;

class Outbox {
 public:
  struct Publication {
    std::shared_ptr<const Message> message{};
    Instant deadline{};
    PublishHandler handler{};  ///< empty once it is answered
    RequestMemory::Reservation memory{};
    std::uint64_t receivers = 0;
    std::size_t window_bytes = 0;  ///< what it counts for while it is in flight
  };

  /// The arguments must outlive the outbox. A message is first sent when `may_begin()`, and then reaches `subscribers`.
  Outbox(Transport& transport, SubscriberTable& subscribers, std::function<bool()> may_begin) noexcept
      : transport_(transport), subscribers_(subscribers), may_begin_(std::move(may_begin)) {}

  /// Call this only while no message waits.
  void begin_stream(std::uint64_t id);
  StreamPosition position() const noexcept { return {stream_, finished_ + in_flight_.size()}; }
  void set_members(std::span<const Peer> members, std::uint64_t map_revision, Effects& effects);

  void add(Publication publication, Effects& effects);
  void on_ack(NodeId member, const AckFrame& ack, Effects& effects);
  void on_broken(NodeId member, ConnectionId connection);
  /// Ends the messages whose deadline has passed, and sends what a member lacks.
  void run(Instant now, Effects& effects);
  /// Ends the stream. A message that was sent already fails with Errc::outcome_unknown.
  void fail_all(std::error_code error, Effects& effects);
  bool needs_run() const noexcept;
  /// Adds the members that have owed an acknowledgement since `time`, and have sent none.
  void add_members_silent_since(Instant time, std::set<NodeId>& members) const;

 private:
  struct Member {
    Peer peer{};
    ConnectionId connection = 0;
    std::uint64_t sent = 0;
    std::uint64_t acknowledged = 0;
    bool is_paused = false;                 ///< a send has failed; `run` tries again
    std::optional<Instant> silent_since{};  ///< set by `run`, cleared by an acknowledgement
  };

  void advance(Effects& effects);
  void send_missing(Member& member);
  bool send(Member& member, std::uint64_t number, const std::shared_ptr<const Message>& message);

  Transport& transport_;
  SubscriberTable& subscribers_;
  const std::function<bool()> may_begin_;
  std::map<NodeId, Member> members_;
  std::uint64_t map_revision_ = 0;         ///< `members_` are those of this map
  std::uint64_t newest_map_revision_ = 0;  ///< the highest in an acknowledgement
  std::uint64_t stream_ = 0;
  std::uint64_t finished_ = 0;  ///< the number of the last message before `in_flight_`
  std::deque<Publication> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  std::uint64_t recent_receivers_ = 0;  ///< a guess for the next message, since other members tell theirs only later
  std::deque<Publication> waiting_;     ///< these have no number yet
};

}  // namespace dht::pubsub
