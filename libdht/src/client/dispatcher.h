// Dispatcher: a client's unanswered requests. It sends each one over a link of the ServerPool, and decides what becomes
// of it if the link fails or the deadline passes.
//
// A read may be sent any number of times. A write is sent again only if a server has said that it is not applied.
// If a write gets no result, the dispatcher asks for its outcome (libdht/doc/internals/outcomes.md).
//
// If a request is overdue, the client asks its server and one other for routes. It gives a server up when the
// connection breaks, when the routes show the server as down, or after about 1.5 s of silence. Reads are then sent
// again at once. For a write, the client asks for the outcome then, or as soon as the routes show a later primary term.
//
// A transaction goes to the primary of its first key, because that partition is its home and has its write record. The
// client checks only the limits that do not depend on partitions, because it may lack the routes or the partitioner. It
// has no cache, and does not read from backups.
//
// Thread rule: none of its own. It reads no clock and calls no handler: the caller does that with `take_ended`.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "client/link.h"
#include "client/request.h"
#include "client/server_pool.h"

namespace dht::client {

class Dispatcher {
 public:
  using Requests = std::map<OperationId, Request>;
  struct Ended {
    Request request;
    std::error_code error;
    std::string reply{};  ///< if a question has found the result of a write

    /// Calls the handler.
    void answer();
  };
  static constexpr Instant kNever{Duration::max()};

  /// The arguments must outlive the dispatcher.
  Dispatcher(const ClientOptions& options, ServerPool& pool, std::uint64_t random) noexcept
      : options_(options), pool_(pool), first_attempt_id_(random) {}

  /// Returns zero if the request is refused.
  OperationId submit(Request&& request, Instant now);
  void cancel(OperationId id, Instant now);
  /// Returns the request that `frame` completes, if any.
  Requests::node_type on_reply(const Address& from, Frame frame, Instant now);
  void on_broken(const Address& server, ConnectionId connection, Status cause, Instant now);
  /// Call this at `wake_at()`.
  void on_timer(Instant now);
  /// Ends all requests, and refuses further ones.
  void stop();

  Instant wake_at() const noexcept { return wake_at_; }
  /// The requests that have ended without a reply.
  std::vector<Ended> take_ended() noexcept { return std::exchange(ended_, {}); }

 private:
  using Position = Requests::iterator;

  Link* choose(Position at, Instant now);
  /// Ends the request or sends it, if that is possible. Either way the caller must not use `at` again.
  void route(Position at, Instant now);
  /// Takes reads from links that are no longer ready, and routes all requests that are not in flight.
  void reroute(Instant now);
  /// The connection has ended. If `may_have_written` is false, its writes may be sent again.
  void abandon(Link& link, Status cause, bool may_have_written, Instant now);
  void on_refusal(Position at, Instant now);
  /// Returns false if the error is for the caller.
  bool on_failed_attempt(Position at, std::error_code error, Instant now);
  /// Adds the question for the outcome of a write, unless it was asked. The next `reroute` sends it.
  void ask_about(Position at);
  /// For a write that gets no reply any more.
  void lose_reply(Position at);
  void on_answer(Position at, Frame frame, Instant now);
  void take_outcome(const Request& question, const request::Outcome& outcome, Instant now);
  /// For a request that is certainly not applied.
  void take_back(Request& request);
  void watch_links(Instant now);
  void recall(Position at, Instant now);
  void take_off_link(Request& request);
  Requests::node_type remove(Position at);
  void end(Position at, std::error_code error);
  void wake_by(Instant time) noexcept { wake_at_ = std::min(wake_at_, time); }

  const ClientOptions& options_;
  ServerPool& pool_;
  const std::uint64_t first_attempt_id_;
  Requests requests_;
  /// To keep their order, each follows the one before it on its link, or waits until that one has ended.
  std::set<OperationId> publications_;
  std::size_t bytes_ = 0;
  OperationId last_id_ = 0;
  std::vector<Ended> ended_;
  Instant wake_at_ = kNever;
  bool is_stopped_ = false;
};

}  // namespace dht::client
