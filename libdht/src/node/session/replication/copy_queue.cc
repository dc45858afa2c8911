#include "node/session/replication/copy_queue.h"

#include <algorithm>
#include <map>

namespace dht::node {

void CopyQueue::add(const Request& request) {
  const bool is_running = std::ranges::any_of(running_, [&request](const Request& running) {
    return running.learner == request.learner && running.stream == request.stream;
  });
  auto waiting = std::ranges::find(waiting_, request.learner, &Waiting::learner);
  if (waiting == waiting_.end()) waiting = waiting_.insert(waiting, {.learner = request.learner});
  (is_running ? waiting->next : waiting->first).push_back(request);
}

bool CopyQueue::has_waiting_copies() const noexcept {
  return std::ranges::any_of(waiting_, [](const Waiting& waiting) { return !waiting.first.empty(); });
}

std::optional<CopyQueue::Turn> CopyQueue::take(std::size_t most_bytes) {
  std::map<NodeId, std::size_t> in_flight;
  std::size_t ranges = 0;  // that are being read
  std::erase_if(running_, [&](const Request& running) {
    const std::optional<replica::ChunksInFlight> chunks = find_in_flight_(running);
    if (!chunks) return true;
    in_flight[running.learner] += chunks->sent_bytes + chunks->reading_bytes;
    if (chunks->reading_bytes != 0) ranges += chunks->reads_range ? 1 : kRangesPerRead;
    return false;
  });
  learners_ = in_flight.size();
  if (ranges >= kMostReads * kRangesPerRead) return std::nullopt;
  for (;;) {
    auto least = waiting_.end();
    for (auto each = waiting_.begin(); each != waiting_.end(); ++each) {
      if (each->next.empty() && running_.size() >= kMostRunning) continue;
      if (least == waiting_.end() || in_flight[each->learner] < in_flight[least->learner]) least = each;
    }
    if (least == waiting_.end()) return std::nullopt;
    if (in_flight[least->learner] >= most_bytes) return Turn{};
    if (const Turn turn = take_from(least); turn.request) return turn;
  }
}

/// Takes one request. The turn is empty if its stream has ended.
CopyQueue::Turn CopyQueue::take_from(std::list<Waiting>::iterator waiting) {
  const bool is_first = waiting->next.empty();
  std::deque<Request>& requests = is_first ? waiting->first : waiting->next;
  const Request request = requests.front();
  requests.pop_front();
  waiting_.splice(waiting_.end(), waiting_, waiting);
  if (waiting->next.empty() && waiting->first.empty()) waiting_.erase(waiting);
  if (!find_in_flight_(request)) return {};
  if (is_first) running_.push_back(request);
  return {.request = request, .is_first = is_first};
}

}  // namespace dht::node
