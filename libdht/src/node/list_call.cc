#include "node/list_call.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/handler_scope.h"

namespace dht::node {
namespace {

/// This node's own partitions answer inside the call, so other work gets a turn after this many.
constexpr int kQuestionsOfTask = 16;

}  // namespace

ListCall::ListCall(const Parts& parts, std::shared_ptr<ClusterSession> session, Listing listing,
                   const ListOptions& options, TablePageHandler handler)
    : parts_(parts),
      session_(std::move(session)),
      only_own_(options.only_own),
      deadline_(parts.strand.now() + std::min(options.deadline, kLongestTime)),
      late_at_(parts.strand.now() + std::min(options.deadline / 4, kLongestTime)),
      handler_(std::move(handler)),
      listing_(std::move(listing)) {
  ++parts_.calls;
}

void ListCall::begin() {
  std::optional<std::pair<PartitionId, PartitionId>> counted;
  {
    const base::Lock lock(mutex_);
    if (listing_.counts_all()) counted = listing_.partitions();
  }
  if (!counted || only_own_) return go_on();
  // A node that does not answer must leave time for the questions to each partition.
  const Instant now = parts_.strand.now();
  count_partitions(session_, parts_.operations, counted->first, counted->second, now + (late_at_ - now) / 2,
                   [self = shared_from_this()](PartitionCounts counts) {
                     self->counts_ = std::move(counts);
                     self->go_on();
                   });
}

void ListCall::go_on() {
  const base::HandlerScope scope;
  for (int count = 0; count < kQuestionsOfTask && !base::HandlerScope::must_defer_answer(); ++count) {
    std::optional<Listing::Question> question;
    {
      const base::Lock lock(mutex_);
      if (!is_over_) question = listing_.ask_next(std::min(window_share(parts_.calls), parts_.widest_window));
      is_asking_ = question.has_value();
    }
    if (!question) return;
    ask(*question);
  }
  post(&ListCall::go_on);
}

void ListCall::post(void (ListCall::*next)()) {
  parts_.operations.post(parts_.strand, [self = shared_from_this(), next](std::error_code error) {
    if (!error) return (self.get()->*next)();
    {
      const base::Lock lock(self->mutex_);
      if (std::exchange(self->is_over_, true)) return;
    }
    self->finish(error, {});
  });
}

void ListCall::ask(const Listing::Question& question) {
  const PartitionId partition = question.partition;
  if (only_own_ && session_->map()->partitions[partition].primary != session_->table().self())
    return on_answer(partition, {}, {});
  if (const auto counted = counts_.find(partition); counted != counts_.end() && question.request.from == 0)
    return on_answer(partition, {}, {.count = counted->second});
  auto take = [self = shared_from_this(), partition](std::error_code error, request::PartitionPage part) {
    self->on_answer(partition, error, std::move(part));
  };
  session_->requests().begin(
      make_operation(question.request, std::move(take), parts_.operations.next_id(), deadline_, partition));
}

void ListCall::on_answer(PartitionId partition, std::error_code error, request::PartitionPage part) {
  std::optional<Listing::Outcome> outcome;
  {
    const base::Lock lock(mutex_);
    if (is_over_) return;
    listing_.put(partition, error, std::move(part));
    outcome = listing_.take_answers(parts_.strand.now() > late_at_);
    is_over_ = outcome.has_value();
    if (!outcome && std::exchange(is_asking_, true)) return;
  }
  outcome ? finish(outcome->error, std::move(outcome->page)) : go_on();
}

void ListCall::finish(std::error_code error, TablePage page) {
  --parts_.calls;
  std::exchange(handler_, nullptr)(error, std::move(page));
}

}  // namespace dht::node
