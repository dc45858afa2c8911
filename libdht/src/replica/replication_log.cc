#include "replica/replication_log.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dht::replica {
namespace {

/// The number of terms that a history remembers. A replica that missed more takeovers gets a new copy or is compared.
constexpr std::size_t kMostStarts = 32;

}  // namespace

Epoch ReplicationLog::term_of(Seq seq) const noexcept {
  if (seq == 0) return 0;
  for (auto start = starts_.rbegin(); start != starts_.rend(); ++start) {
    if (start->first <= seq) return start->term;
  }
  return 0;
}

bool ReplicationLog::contains(const ReplicaPosition& position) const noexcept {
  if (position.seq > seq_) return false;
  return position.seq == 0 || (position.term != 0 && term_of(position.seq) == position.term);
}

void ReplicationLog::begin_term(Epoch epoch) {
  DHT_ASSERT(starts_.empty() || starts_.back().term < epoch);
  // Remove terms in which this replica has no change. `adopt` adds the term starts before the changes arrive, and the
  // replica may become primary between the two.
  while (!starts_.empty() && starts_.back().first > seq_)
    starts_.pop_back();
  starts_.push_back({epoch, seq_ + 1});
  if (starts_.size() > kMostStarts) starts_.erase(starts_.begin());
}

void ReplicationLog::begin_copy(Seq seq, std::vector<wire::TermHistoryEntry> starts) {
  seq_ = seq;
  starts_ = std::move(starts);
  kept_.clear();
  index_.clear();
}

void ReplicationLog::keep(LoggedChange&& logged) {
  DHT_ASSERT(logged.seq == seq_);
  if (!kept_.empty() && kept_.back().seq + 1 != logged.seq) kept_.clear();
  kept_.emplace_back(std::move(logged));
}

void ReplicationLog::forget(Seq committed) {
  while (!kept_.empty() && kept_.front().seq <= committed)
    kept_.pop_front();
}

bool ReplicationLog::has_all_after(Seq seq) const noexcept {
  return seq == seq_ || (!kept_.empty() && kept_.front().seq <= seq + 1 && kept_.back().seq == seq_);
}

}  // namespace dht::replica
