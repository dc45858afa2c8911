// ListCall: carries out one call of `Table::list` on a node. It sends the Listing's questions, and keeps itself alive
// until their answers have come.
//
// Thread rule: the answers may come on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

#include "base/mutex.h"
#include "node/count_call.h"
#include "node/listing.h"
#include "node/session/session.h"

namespace dht::node {

class ListCall final : public std::enable_shared_from_this<ListCall> {
 public:
  struct Parts {
    Scheduler& strand;
    OperationTable& operations;
    std::atomic<std::size_t>& calls;  ///< the node's unanswered calls, which share the requests in flight
    std::size_t widest_window = kWidestWindow;
  };

  ListCall(const Parts& parts, std::shared_ptr<ClusterSession> session, Listing listing, const ListOptions& options,
           TablePageHandler handler);

  /// Call one of these to begin. The handler may be called inside the call.
  void begin();
  void begin_later() { post(&ListCall::begin); }

 private:
  void go_on();
  void post(void (ListCall::*next)());
  void ask(const Listing::Question& question);
  void on_answer(PartitionId partition, std::error_code error, request::PartitionPage part);
  void finish(std::error_code error, TablePage page);

  const Parts parts_;
  const std::shared_ptr<ClusterSession> session_;
  const bool only_own_;
  const Instant deadline_;
  /// After this time the page ends with the next answer. Otherwise, on a slow network, every page would miss its
  /// deadline.
  const Instant late_at_;
  TablePageHandler handler_;
  PartitionCounts counts_;  ///< set before the first question

  base::Mutex mutex_;
  Listing listing_ DHT_GUARDED_BY(mutex_);
  bool is_asking_ DHT_GUARDED_BY(mutex_) = true;  ///< `go_on` runs or will run
  bool is_over_ DHT_GUARDED_BY(mutex_) = false;
};

}  // namespace dht::node
