#include "node/session/replication/copy_queue.h"

#include <algorithm>

namespace dht::node {

void CopyQueue::add(const Request& request) {
  const bool is_running = std::ranges::any_of(running_, [&request](const Request& running) {
    return running.learner == request.learner && running.stream == request.stream;
  });
  (is_running ? next_ : first_).push_back(request);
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
  if (const auto next = take_from(next_, in_flight, most_bytes)) return Turn{.request = next};
  const bool may_begin = running_.size() < kMostRunning;
  if (const auto first = may_begin ? take_from(first_, in_flight, most_bytes) : std::nullopt) {
    running_.push_back(*first);
    return Turn{.request = first, .is_first = true};
  }
  const bool is_held_back = !next_.empty() || (may_begin && !first_.empty());
  return is_held_back ? std::optional(Turn{}) : std::nullopt;
}

std::optional<CopyQueue::Request> CopyQueue::take_from(std::deque<Request>& requests,
                                                       std::map<NodeId, std::size_t>& in_flight,
                                                       std::size_t most_bytes) {
  for (auto place = requests.begin(); place != requests.end();) {
    const Request request = *place;
    if (in_flight[request.learner] >= most_bytes) {
      ++place;
      continue;
    }
    place = requests.erase(place);
    if (find_in_flight_(request)) return request;
  }
  return std::nullopt;
}

}  // namespace dht::node
