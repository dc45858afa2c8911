// WatchParts: what the classes for watches get from their node. They run on the strand, and need no lock.
//
// Thread rule: the strand, except `begin_call`.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "node/session/session.h"

namespace dht::node {

struct WatchParts {
  NodeId self;
  Scheduler& strand;
  OperationTable& operations;
  Membership& membership;
  std::function<std::shared_ptr<ClusterSession>()> current_session;

  /// Adds a call to the node's operations, so that it can be cancelled, and ends when the node stops. `on_error` runs
  /// on any thread. Returns zero if the node has stopped; `on_error` was called then.
  OperationId begin_call(OperationId id, Instant deadline, replica::DoneHandler on_error) const {
    OperationPtr operation = make_operation(Operation::Kind::watch, id, ClusterId{}, deadline);
    operation->on_done = std::move(on_error);
    if (operations.add(operation)) return id;
    operation->fail(Errc::stopped);
    return 0;
  }

  /// Returns a handler for any thread, which passes its arguments to `handler` in a task of the strand.
  BodyHandler on_strand(BodyHandler handler) const {
    return [&scheduler = strand, handler = std::move(handler)](std::error_code error, std::string_view body) mutable {
      scheduler.post(
          [handler = std::move(handler), error, body = std::string(body)]() mutable { handler(error, body); });
    };
  }

  /// Polls the primary of a partition of `cluster`. `handler` runs in a later task.
  void poll(ClusterId cluster, PartitionId partition, const wire::PollRequest& request, Instant deadline,
            replica::PollHandler handler) const {
    OperationPtr operation = make_operation(Operation::Kind::poll, operations.next_id(), cluster, deadline);
    operation->partition = partition;
    operation->body = wire::encode(request);
    operation->on_body =
        on_strand([handler = std::move(handler)](std::error_code error, std::string_view body) mutable {
          auto answer = error ? std::nullopt : wire::decode_poll_answer(body);
          answer ? handler({}, *std::move(answer)) : handler(error ? error : Errc::corrupt, {});
        });
    const auto session = current_session();
    if (session->cluster() != cluster) return operation->fail(Errc::not_applied);
    session->requests().begin(std::move(operation));
  }
};

}  // namespace dht::node
