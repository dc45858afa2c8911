// Forwarder: sends operations of this node's clients to their primaries, and ends them with the replies. It knows which
// peers are out of reach.
//
// Thread rule: all methods may be called from any thread, except those marked "on the strand".
#pragma once

#include <array>
#include <atomic>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <dht/log.h>
#include <dht/metrics.h>
#include <dht/scheduler.h>

#include "node/session/operations/operation_table.h"
#include "node/session/operations/retry_list.h"
#include "node/session/table/session_host.h"

namespace dht::node {

/// Finds out what has become of forwarded writes that get no result. It asks the present primary, and then ends the
/// write with its true result, or routes it again. See libdht/doc/internals/outcomes.md.
/// The question is an operation of its own. The write stays in the state `sent` meanwhile, so its own reply still
/// counts, and a deadline, a cancellation or a stop ends it with Errc::outcome_unknown.
/// Thread rule: may be called from any thread, outside of the lock of the operation table.
class OutcomeResolver {
 public:
  /// These belong to the node, because an answer may come after the end of the session.
  struct Parts {
    OperationTable& operations;
    SessionHost& host;
    NodeMetrics::WritesInDoubt& endings;
    const Scheduler& clock;
  };
  enum class Reply : bool { may_come, is_lost };

  OutcomeResolver(RetryList& retries, const Parts& parts) noexcept : retries_(retries), parts_(parts) {}

  /// Asks about the forwarded writes for which `is_in_doubt` holds. A write fails if its reply is lost, and no
  /// question can help.
  void resolve(Reply reply, const OperationTable::Filter& is_in_doubt);
  void resolve(Reply reply, const OperationTable::Filter& is_in_doubt, OperationId id);

 private:
  OperationPtr make_question(const Operation& write) const;
  static void take_answer(const Parts& parts, OperationId id, std::uint64_t attempt, const request::Outcome& outcome);

  RetryList& retries_;
  const Parts parts_;
};

/// For the reason of a broken connection. Such a connection has delivered nothing.
inline bool was_never_established(std::error_code reason) noexcept {
  return reason == Errc::unreachable || reason == Errc::incompatible || reason == Errc::access_denied;
}

class Forwarder {
 public:
  struct Parts {
    OperationTable& operations;
    Transport& transport;
    Membership& membership;
    SessionHost& host;
    NodeMetrics& metrics;
    const LogSink& log;
    Scheduler& scheduler;
  };
  struct Destination {
    Peer peer{};
    Revision revision = 0;
    Instant now{};
    Epoch term = 0;
    bool has_backups = false;
  };

  Forwarder(PartitionTable& table, RetryList& retries, const Parts& parts)
      : table_(table), parts_(parts), retries_(retries) {}

  /// Returns nullopt if the map does not list `primary`, or a send to it has failed since `forget_failed_sends`.
  std::optional<Destination> destination_of(NodeId primary, PartitionId partition, Instant now) const;
  /// See `detail::OutcomeFinder::new_attempt`.
  wire::WriteAttempt new_attempt(PartitionId partition) const;
  void send(const Destination& way, OperationId id);
  /// Returns false if the node's table of operations is closed; the caller then keeps the operation.
  bool add_and_send(const Destination& way, OperationPtr& operation);
  /// Returns the operations that must be routed again at once.
  std::vector<OperationId> on_reply(const Peer& peer, Frame frame);
  void on_broken(ConnectionId connection, std::error_code reason);

  void note_failed_connection(NodeId node);
  void forget_failed_sends();
  /// Operations for these primaries fail at once with Errc::not_applied, and do not wait for their deadline.
  void set_cut_off_peers(const std::set<NodeId>& peers);
  /// Adds the peers that owe a reply for long, or to which a connection has just failed.
  void add_unresponsive_peers(Instant now, std::set<NodeId>& peers);

  /// Notes the members that are down in `after`, or removed. On the strand.
  void note_changed_members(const ClusterMap& before, const ClusterMap& after);
  /// Routes the reads again that were sent to a former primary. It may be dead, and would not see later changes.
  /// Asks for the outcomes of the writes of former terms.
  void follow_primaries(const ClusterMap& map);
  /// Expects no reply to the writes that were sent to a member that has been down for a quarter of a lease. A dead
  /// machine resets no connection, but a member that still runs has refused them by then. If their connection has never
  /// answered, they get one more lease, unless the member is in `excluded`: an attempt to connect that fails proves
  /// that they were not delivered, and they go to the new primary. Called often, on the strand.
  void end_writes_to_down_members(Instant now, const std::set<NodeId>& excluded);
  /// Disconnects the removed members that have answered their last operation.
  void disconnect_former_members();
  bool has_former_members() const;

 private:
  struct PeerRecord {
    bool is_out_of_reach = false;
    bool is_cut_off = false;
    std::optional<Instant> failed_at{};   ///< kept for a lease
    std::optional<Instant> down_since{};  ///< while writes may still wait for this member
    std::optional<Peer> former{};         ///< set from its removal until it is disconnected

    bool operator==(const PeerRecord&) const = default;
  };

  /// Call this under the operation table's lock: `on_broken` must find every operation that was sent over a connection.
  std::error_code send_under_lock(const Destination& way, Operation& operation);
  void end_unsent(const Destination& way, OperationId id, std::error_code error);
  /// Gives a write its attempt. Fails for a relayed write of a former term.
  std::error_code begin_attempt(const Destination& way, Operation& write) const;
  /// For `wrong_node` and `sender_down`. Returns true if the operation must be routed again at once.
  bool on_refusal(const wire::ReplyHeader& header);
  /// True if the peer's record has this mark.
  bool is_barred(NodeId node, bool PeerRecord::*mark) const;
  /// Calls `change(node, record)` for each record, and drops those that are then empty.
  void update_peers(auto change);

  PartitionTable& table_;
  const Parts parts_;
  RetryList& retries_;
  /// Connections that have brought a reply, by their id modulo the size.
  std::array<std::atomic<ConnectionId>, 64> answering_{};
  OutcomeResolver outcomes_{retries_,
                            {parts_.operations, parts_.host, parts_.metrics.writes_in_doubt, parts_.scheduler}};
  const bool has_terms_ = !parts_.membership.origin().is_static;  ///< static members do not agree on them
  const std::uint64_t first_attempt_id_ = parts_.scheduler.random();
  std::atomic<Revision> down_in_ = 0;  ///< the revision of the last `sender_down`
  std::atomic<bool> has_barred_peers_ = false;
  mutable base::Mutex mutex_;  ///< no other lock is taken under it
  std::map<NodeId, PeerRecord> peers_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
