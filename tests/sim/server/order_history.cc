#include "order_history.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

namespace sim::server {

OrderHistory::Index OrderHistory::add(const Client& client, std::string name, bool writes, bool is_eval) {
  operations_.push_back({.client = &client, .name = std::move(name), .writes = writes, .is_eval = is_eval});
  return operations_.size() - 1;
}

void OrderHistory::note_reply(Index operation, Fate fate) {
  operations_[operation].fate = fate;
  operations_[operation].first_later = operations_.size();
}

void OrderHistory::note_seen(Index read, Index write) { operations_[write].successors.push_back(read); }

std::optional<std::string> OrderHistory::find_seen_refusal() const {
  for (const Operation& write : operations_) {
    if (write.writes && write.fate == Fate::refused && !write.successors.empty())
      return fmt::format("{} is refused, but {} sees it", write.name, operations_[write.successors.front()].name);
  }
  return std::nullopt;
}

/// A write with an unknown outcome may take effect at any later time. So only the reads that see it must follow it.
const char* OrderHistory::constraint(Index first, Index second) const {
  const Operation& one = operations_[first];
  const Operation& other = operations_[second];
  if (one.fate == Fate::applied && first < second) {
    if (second >= one.first_later) return "is answered before the start of";
    const bool are_http_reads = !one.writes && !other.writes && one.client->protocol() == Protocol::http;
    const bool have_order = !are_http_reads && !(one.is_eval && other.is_eval);
    if (have_order && one.client == other.client) return "precedes in its pipeline";
  }
  if (!std::ranges::contains(one.successors, second)) return nullptr;
  return one.writes ? "is seen by" : "does not see";
}

/// A depth-first search.
std::optional<OrderHistory::Index> OrderHistory::find_member_of_cycle() const {
  enum class Mark : std::uint8_t { unvisited, on_path, done };
  const std::size_t size = operations_.size();
  std::vector<Mark> marks(size);
  std::vector<Index> next_candidate(size);
  std::vector<Index> path;
  for (Index root = 0; root < size; ++root) {
    if (marks[root] == Mark::unvisited) path.push_back(root);
    while (!path.empty()) {
      const Index last = path.back();
      marks[last] = Mark::on_path;
      Index& next = next_candidate[last];
      while (next < size && (marks[next] == Mark::done || constraint(last, next) == nullptr))
        ++next;
      if (next == size) {
        marks[last] = Mark::done;
        path.pop_back();
      } else if (marks[next] == Mark::on_path) {
        return next;
      } else {
        path.push_back(next);
      }
    }
  }
  return std::nullopt;
}

/// A breadth-first search from a member of a cycle back to that member.
std::optional<std::string> OrderHistory::find_cycle() const {
  const std::optional<Index> start = find_member_of_cycle();
  if (!start) return std::nullopt;
  constexpr Index kUnreached = SIZE_MAX;
  std::vector<Index> predecessors(operations_.size(), kUnreached);
  for (std::deque<Index> queue{*start}; predecessors[*start] == kUnreached; queue.pop_front()) {
    for (Index next = 0; next < operations_.size(); ++next) {
      if (predecessors[next] != kUnreached || constraint(queue.front(), next) == nullptr) continue;
      predecessors[next] = queue.front();
      queue.push_back(next);
    }
  }
  std::string text;
  for (Index at = *start; text.empty() || at != *start; at = predecessors[at])
    text.insert(0, fmt::format(" {} {}, which", constraint(predecessors[at], at), operations_[at].name));
  return operations_[*start].name + text.substr(0, text.rfind(','));
}

}  // namespace sim::server
