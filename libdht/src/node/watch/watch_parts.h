// WatchParts: what the classes for watches get from their node. They run on the strand, and need no lock.
//
// Thread rule: the strand.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "node/session/session.h"

namespace dht::node {

struct WatchParts {
  NodeId self;
  Scheduler& strand;
  OperationTable& operations;
  Membership& membership;
  std::function<std::shared_ptr<ClusterSession>()> current_session;

  /// Returns a handler for any thread, which passes its arguments to `handler` in a task of the strand.
  auto on_strand(auto handler) const {
    return [&scheduler = strand, handler = std::move(handler)](std::error_code error, auto result) mutable {
      scheduler.post([handler = std::move(handler), error, result = std::move(result)]() mutable {
        handler(error, std::move(result));
      });
    };
  }

  /// Polls the primary of a partition of `cluster`, with a Poll or a GroupPoll. `handler` runs in a later task.
  void poll(ClusterId cluster, PartitionId partition, auto request, Instant deadline,
            Function<void(std::error_code, wire::PollAnswer)> handler) const {
    auto on_answer =
        on_strand([handler = std::move(handler)](std::error_code error, request::Poll::Result answer) mutable {
          answer && !error ? handler({}, *std::move(answer)) : handler(error ? error : Errc::corrupt, {});
        });
    OperationPtr operation =
        make_operation(std::move(request), std::move(on_answer), operations.next_id(), deadline, partition);
    const auto session = current_session();
    if (session->cluster() != cluster) return operation->fail(Errc::not_applied);
    session->requests().begin(std::move(operation));
  }
};

}  // namespace dht::node
