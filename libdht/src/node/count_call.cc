#include "node/count_call.h"

#include <cstddef>
#include <utility>

#include "base/mutex.h"

namespace dht::node {
namespace {

class CountCollector {
 public:
  CountCollector(std::size_t questions, Function<void(PartitionCounts)> handler)
      : handler_(std::move(handler)), unanswered_(questions) {}

  /// `answer` is empty after an error.
  void take(const request::Count& question, const request::Count::Result& answer) {
    PartitionCounts complete;
    {
      const base::Lock lock(mutex_);
      for (std::size_t i = 0; answer.size() == question.partitions.size() && i < answer.size(); ++i) {
        if (answer[i] != request::Count::kUnknown) counts_.emplace(question.partitions[i], answer[i]);
      }
      if (--unanswered_ > 0) return;
      complete = std::move(counts_);
    }
    handler_(std::move(complete));
  }

 private:
  Function<void(PartitionCounts)> handler_;
  base::Mutex mutex_;
  std::size_t unanswered_ DHT_GUARDED_BY(mutex_);
  PartitionCounts counts_ DHT_GUARDED_BY(mutex_);
};

}  // namespace

void count_partitions(const std::shared_ptr<ClusterSession>& session, OperationTable& operations, PartitionId begin,
                      PartitionId end, Instant deadline, Function<void(PartitionCounts)> handler) {
  const ClusterMapPtr map = session->map();
  std::map<NodeId, request::Count> questions;
  for (PartitionId partition = begin; partition < end; ++partition)
    questions[map->partitions[partition].primary].partitions.push_back(static_cast<std::uint16_t>(partition));
  const auto collector = std::make_shared<CountCollector>(questions.size(), std::move(handler));
  for (const auto& [primary, question] : questions) {
    auto take = [collector, asked = question](std::error_code /*error*/, const request::Count::Result& answer) {
      collector->take(asked, answer);
    };
    session->requests().begin(
        make_operation(question, std::move(take), operations.next_id(), deadline, question.partitions.front()));
  }
}

}  // namespace dht::node
