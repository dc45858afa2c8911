#include "node/takeover_wait.h"

#include <utility>

#include "node/session/routing/request_operation.h"
#include "request/list.h"

namespace dht::node {
namespace {

/// The reads in flight own this object. It is used only on the strand.
class TakeoverWait final : public std::enable_shared_from_this<TakeoverWait> {
 public:
  TakeoverWait(TakeoverParts parts, std::vector<PartitionId> partitions, Instant deadline, Function<void()> done)
      : parts_(std::move(parts)), unasked_(std::move(partitions)), deadline_(deadline), done_(std::move(done)) {}

  void go_on() {
    const std::shared_ptr<ClusterSession> session = parts_.session.lock();
    if (!session || parts_.strand.now() >= deadline_) unasked_.clear();
    for (; !unasked_.empty() && in_flight_ < parts_.most_in_flight; unasked_.pop_back())
      ask(*session, unasked_.back());
    if (in_flight_ == 0) parts_.strand.post(std::move(done_));
  }

 private:
  void ask(ClusterSession& session, PartitionId partition) {
    const request::ListPartition count{.page_bytes = 1, .page_entries = 1, .with_values = false, .only_counts = true};
    auto on_answer = [self = shared_from_this()](std::error_code, const request::PartitionPage&) {
      self->parts_.strand.post([self] {
        --self->in_flight_;
        self->go_on();
      });
    };
    ++in_flight_;
    session.requests().begin(
        make_operation(count, std::move(on_answer), parts_.operations.next_id(), deadline_, partition));
  }

  const TakeoverParts parts_;
  std::vector<PartitionId> unasked_;
  const Instant deadline_;
  Function<void()> done_;
  std::size_t in_flight_ = 0;
};

}  // namespace

void await_takeovers(TakeoverParts parts, std::vector<PartitionId> partitions, Instant deadline,
                     Function<void()> done) {
  std::make_shared<TakeoverWait>(std::move(parts), std::move(partitions), deadline, std::move(done))->go_on();
}

}  // namespace dht::node
