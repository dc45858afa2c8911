// OutcomeResolver: finds out what has become of forwarded writes that get no result. It asks the present primary, and
// then ends the write with its true result, or routes it again. See libdht/doc/internals/outcomes.md.
//
// The question is an operation of its own. The write stays in the state `sent` meanwhile, so its own reply still
// counts, and a deadline, a cancellation or a stop ends it with Errc::outcome_unknown.
//
// Thread rule: may be called from any thread, outside of the lock of the operation table.
#pragma once

#include <dht/metrics.h>
#include <dht/scheduler.h>

#include "node/session/operations/operation_table.h"
#include "node/session/operations/retry_list.h"
#include "node/session/table/session_host.h"

namespace dht::node {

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

}  // namespace dht::node
