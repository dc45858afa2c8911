// Resolver: sends the requests that end intents. Each may be lost or repeated, because the LedgerSweep sends it again
// for as long as a decision or an intent exists.
//
// Thread rule: may be called from any thread, with no lock held.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "node/session/routing/request_router.h"

namespace dht::node {

class Resolver {
 public:
  /// Returns an owner of the session, because an answer may come after the node has replaced it.
  using KeepAlive = std::function<std::shared_ptr<void>()>;

  Resolver(PartitionTable& table, RequestRouter& router, OperationTable& operations, KeepAlive keep_alive)
      : table_(table), router_(router), operations_(operations), keep_alive_(std::move(keep_alive)) {}

  std::shared_ptr<void> keep_alive() const { return keep_alive_(); }
  /// When a round of applies that begins at `now` has ended at the latest.
  Instant end_of_round(Instant now) const { return now + 2 * table_.lease(); }

  /// Asks the participants to apply a decision that is committed, and tells the home which of them have done so.
  void apply(PartitionId home, const replica::StoredDecision& decision);
  void release(PartitionId participant, wire::TransactionId id) { finish(participant, {id, false}); }
  /// See `TransactionHost::push`.
  void push(PartitionId participant, PartitionId home, const request::Push& request);

 private:
  struct Round;

  template <typename Kind>
  void send(Kind request, PartitionId partition, Instant deadline, request::Handler<Kind> handler);
  void finish(PartitionId participant, const request::Finish& request);
  void on_applied(Round& round, PartitionId participant, std::error_code error);

  PartitionTable& table_;
  RequestRouter& router_;
  OperationTable& operations_;
  const KeepAlive keep_alive_;
};

}  // namespace dht::node
