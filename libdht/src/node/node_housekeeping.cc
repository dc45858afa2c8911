// Node::Impl: the timers for deadlines, read grants and eviction.

#include <algorithm>
#include <chrono>
#include <optional>

#include <dht/error.h>

#include "node/node_impl.h"
#include "table/blocking_call.h"

namespace dht {
namespace {

/// The time between two runs of `evict`, while members must evict.
constexpr Duration kEvictionInterval = std::chrono::milliseconds(10);

}  // namespace

void Node::Impl::run_housekeeping() {
  const Instant now = strand_.now();
  for (const node::OperationPtr& operation : operations_.take_expired(now)) {
    if (operation->is_forwarded_write() && operation->counts_as_doubt()) ++metrics_.writes_in_doubt.unknown;
    operation->fail(operation->given_up(Errc::not_applied));
  }
  const SessionPtr session = current();
  if (joining_) joining_->retry();
  if (!has_cluster() && !joining_) checked_.check_waiting_node(session->cluster());
  if (former_) {
    former_->retry();
    const auto is_former = [this](const node::Operation& one) { return one.in_cluster == former_->cluster(); };
    if (!needs_former_ && !operations_.has(is_former)) forget_former();
  }
  hot_keys_.run(now);
  broker_->run();
  scrubber_.run();
  const Instant wake_at = session->tick(now);
  // Set the flag before looking for work. A thread that adds work later finds the flag set and wakes this function.
  housekeeping_sleeps_ = true;
  const bool is_busy = operations_.size() > 0 || outcome_questions_ > 0 || joining_ || former_ ||
                       session->has_put_off() || broker_->needs_run();
  if (is_busy) housekeeping_sleeps_ = false;
  // The leader tells a new map at once only to members.
  if (is_busy && broker_->has_departed()) membership_->report_within(node::kHouseInterval);
  const Duration pause = std::min(wake_at - strand_.now(), is_busy ? node::kHouseInterval : Duration::max());
  housekeeping_due_ = now + std::min<Duration>(pause, kLongestTime);
  house_timer_ = strand_.call_later(pause, [this] { run_housekeeping(); });
}

void Node::Impl::wake_housekeeping() {
  if (!housekeeping_sleeps_ || !housekeeping_sleeps_.exchange(false)) return;
  housekeeping_due_ = std::min(housekeeping_due_.load(), strand_.now());
  strand_.post([this] { run_housekeeping(); });
}

bool Node::Impl::is_stalled() const {
  return housekeeping_due_.load() < strand_.now() - base::BlockingCall::kGrace / 2;
}

void Node::Impl::wake_read_grants() {
  strand_.post([this] { run_read_grants(); });
}

void Node::Impl::run_read_grants() {
  const std::optional<Instant> next = current()->read_grants().run(strand_.now());
  const auto wait = [&] { return std::max(*next - strand_.now(), Duration{0}); };
  read_grants_timer_ = next ? strand_.call_later(wait(), [this] { run_read_grants(); }) : nullptr;
}

void Node::Impl::wake_eviction() {
  if (is_evicting_ || is_evicting_.exchange(true)) return;
  strand_.post([this] { evict(); });
}

void Node::Impl::evict() {
  is_evicting_ = current()->evictor().evict(strand_.now());
  if (is_evicting_) eviction_timer_ = strand_.call_later(kEvictionInterval, [this] { evict(); });
}

}  // namespace dht
