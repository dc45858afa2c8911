// Operation: one request of a client of this node, or of this node's own join. It exists until it is answered.
// RequestOperation is the operation for each kind of request. See also `OperationTable::add_call`.
//
// Thread rule: `OperationTable` guards the operations under way.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <system_error>

#include <dht/transport.h>

#include "base/accounting/request_memory.h"
#include "node/session/operations/admission.h"
#include "node/session/operations/deadline_wheel.h"
#include "request/find_outcome.h"
#include "request/kind.h"
#include "table/time_budget.h"
#include "wire/reply_cost.h"

namespace dht::node {

using base::kLongestTime;
/// A read that waits for a change may be answered this much later than its client wants, so that the primary's answer
/// arrives before the operation ends without one.
inline constexpr std::chrono::milliseconds kWaitMargin{250};

/// A request that waits is refused after this part of its time, so that the refusal reaches its sender in time.
constexpr Duration before_refusal(Duration time_left) noexcept {
  return time_left - std::clamp<Duration>(time_left / 4, Duration{0}, std::chrono::milliseconds(250));
}

class Primary;
class RetryList;

/// Counts a write while it exists.
struct EndWrite {
  void operator()(std::atomic<std::uint32_t>* writes) const noexcept {
    writes->fetch_sub(1, std::memory_order_relaxed);
  }
};
using WriteMark = std::unique_ptr<std::atomic<std::uint32_t>, EndWrite>;

struct Operation : DeadlineWheel::Link {
  /// A parked write was certainly not carried out. In the other states, a write may have been carried out. A
  /// `grouped` transaction is a part of another operation.
  enum class State { parked, in_replica, sent, grouped };

  Operation(const request::Traits& of_kind, const request::Facts& of_request) : traits(of_kind), facts(of_request) {}
  virtual ~Operation() = default;

  /// Calls the operation's handler with an error.
  virtual void fail(std::error_code error) = 0;
  /// Calls the handler with the result in a reply of its type. Returns false if the reply is malformed.
  virtual bool complete(std::string_view /*reply*/) { return false; }
  /// See `Primary::must_wait`.
  virtual bool must_wait(Primary& /*primary*/) const { return false; }
  virtual void run(Primary& /*primary*/, RetryList& /*retries*/) {}
  virtual SendResult send(Transport& /*transport*/, const Peer& /*peer*/, const wire::RequestHeader& /*header*/) {
    return {.error = Errc::not_applied};
  }
  virtual std::size_t request_bytes() const { return 0; }
  // These two are called under the lock of the table; see base::Flow.
  virtual bool has_hung_up() const { return timing.flow && timing.flow->has_hung_up; }
  virtual bool is_abandoned(Instant now, Duration lease) const {
    return timing.flow && timing.flow->is_abandoned(now, lease);
  }

  /// True if the operation may be sent again even if it may have been carried out.
  bool is_repeatable() const { return facts.effect != request::Effect::writes; }
  bool is_sent_to(NodeId node) const { return state == State::sent && sent_to == node; }
  /// False if the outcome is not that of a write of this node's clients.
  bool counts_as_doubt() const { return !is_relayed && traits.type != wire::MessageType::prepare; }
  bool is_forwarded_write() const { return state == State::sent && !is_repeatable(); }
  bool is_tried_again_after(std::error_code error) const {
    return error && is_repeatable() && traits.target != request::Traits::Target::node && error == Errc::not_applied;
  }
  /// Polls and watches wait most of the time, and have limits of their own.
  bool is_background() const { return traits.origin == request::Traits::Origin::watch; }
  /// The error for an operation that ends without a result: outcome_unknown if it may have written, else `certain`.
  std::error_code given_up(Errc certain) const {
    const bool may_be_done = state != State::parked && !is_repeatable();
    return may_be_done ? Errc::outcome_unknown : certain;
  }
  /// Tells the flow where the time went. `reply` is empty if no other node has answered.
  void note_delays(const std::optional<wire::ReplyCost>& reply) const {
    using enum base::DelayCause;
    if (!timing.flow) return;
    const Instant now = timing.clock->now();
    if (now - timing.began < base::kShortestDelay) return;
    const Instant admitted = std::min(timing.admitted, now);
    const Instant attempted = state == State::in_replica ? timing.run_at : reply ? sent_at : now;
    base::Delays delays;
    delays[queue] = admitted - timing.began;
    delays[has_waited ? queue : failover] += attempted - admitted;
    delays[reply ? forwarding : base::StorageScope::cause_of_wait()] = now - attempted;
    if (reply) {
      const Duration wait = std::min(reply->wait, delays[forwarding]);
      delays[forwarding] -= wait;
      delays[reply->cause] += wait;
    }
    timing.flow->delays.add(timing.began, now, delays);
  }

  const request::Traits traits;
  request::Facts facts;
  OperationId id = 0;
  State state = State::parked;
  ClusterId in_cluster{};     ///< the cluster of the session that handles it
  PartitionId partition = 0;  ///< for an operation with a key the router sets it
  bool is_relayed = false;    ///< a dht::Client has made `attempt`, and only that client may ask for its outcome
  bool has_waited = false;    ///< a transaction has blocked it on this node
  request::Inquiry inquiry = request::Inquiry::none;
  std::uint8_t round = 0;  ///< grows when a write is sent after an inquiry, so that older replies are ignored
  wire::WriteAttempt attempt{};

  // In the state `sent`.
  NodeId sent_to{};  ///< none if a write expects no reply any more
  Instant sent_at{};
  Revision sent_by = 0;  ///< this node's map revision at the time of sending
  ConnectionId connection = 0;

  struct Timing {
    std::shared_ptr<base::Flow> flow{};  ///< null if the operation is not timed
    const Scheduler* clock = nullptr;
    Instant began{};
    Instant admitted = began;  ///< in the future while the operation waits for the Admission
    Instant run_at = began;    ///< when this node's replica took it
  } timing{};

  RequestMemory::Reservation memory{};  ///< may be empty if this node's replica took the request
  Admission::Ticket ticket{};           ///< empty if the operation belongs to no base::Flow, or waits
  WriteMark write_mark{};               ///< see `OperationTable::mark_write`
};

using OperationPtr = std::unique_ptr<Operation>;

}  // namespace dht::node
