// Node::Impl: the operations of clients, and the timer for their deadlines.

#include <algorithm>
#include <utility>

#include <dht/error.h>

#include "base/handler_scope.h"
#include "base/transaction_run.h"
#include "node/node_impl.h"

namespace dht {
namespace {

/// The time between two runs of `run_housekeeping`. Operations end at most this long after their deadline, which people
/// do not notice.
constexpr Duration kHouseInterval = std::chrono::milliseconds(20);
/// The time between two checks of peers' parked requests, of old copies and of the memory limit.
constexpr Duration kSweepInterval = std::chrono::milliseconds(100);
/// The shortest pause between two runs that end expired entries. Other work gets at least half of the time.
constexpr Duration kShortestPause = std::chrono::milliseconds(1);
/// The time between two runs of `evict`, while members must evict.
constexpr Duration kEvictionInterval = std::chrono::milliseconds(10);
/// How long `run_housekeeping` sleeps if there is no work. New work wakes it.
constexpr Duration kIdleInterval = std::chrono::seconds(1);

}  // namespace

// Each check returns the reason to refuse a new request, or no error.

std::error_code Node::Impl::check_node() const {
  if (has_failed_) return Errc::stopped;
  if (!has_cluster_) return Errc::no_cluster;
  if (operations_.size() >= options_.max_requests_in_flight) return Errc::overloaded;
  return {};
}

std::error_code Node::Impl::check_request(std::string_view key) const {
  const std::error_code error = check_node();
  return error ? error : base::check_key(key, options_.max_key_bytes);
}

OperationId Node::Impl::get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  return current()->requests().get(key, options, handler, check_request(key));
}

OperationId Node::Impl::write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  std::error_code error = check_request(request.key);
  if (!error && request.value.size() > options_.max_value_bytes) error = Errc::too_large;
  if (!error && !options.ttl.is_valid()) error = Errc::invalid_argument;
  return current()->requests().write(request, options, handler, error);
}

OperationId Node::Impl::read_changes(const ChangeQuery& query, ChangePageHandler handler) {
  return watches_.read(query, std::move(handler), {check_node(), {}});
}

void Node::Impl::hold(ClusterId cluster, const wire::HoldRequest& request, node::BodyHandler handler) {
  strand_.post([this, cluster, request, handler = std::move(handler)]() mutable {
    const SessionPtr session = current();
    session->cluster() == cluster ? session->hold().handle(request, std::move(handler))
                                  : handler(Errc::not_applied, {});
  });
}

void Node::Impl::cancel(OperationId id) {
  const base::HandlerScope scope;
  if (auto operation = operations_.take(id)) operation->fail(operation->given_up(Errc::cancelled));
}

void Node::Impl::run_housekeeping() {
  const Instant now = strand_.now();
  for (const node::OperationPtr& operation : operations_.take_expired(now)) {
    operation->fail(operation->given_up(Errc::not_applied));
  }
  const SessionPtr session = current();
  if (joining_) joining_->retry();
  if (former_) {
    former_->retry();
    if (!needs_former_ && !operations_.has_in(former_->cluster())) forget_former();
  }
  broker_->run(membership_->may_serve(now));
  session->retry();
  session->streams().check(now, disk_allowance_);
  session->forwarder().end_writes_to_down_members(now, excluded_);
  session->journals().run(now);
  Duration until_expiry = kSweepInterval;
  if (now >= next_expiry_run_) {
    until_expiry = session->expiry().run(now);
    next_expiry_run_ = now + kSweepInterval;
  }
  if (now >= next_sweep_) {
    session->peers().expire_parked_requests(now);
    session->retained().drop_old_copies(now);
    session->copies().watch(now, disk_allowance_ > Duration{0} || copies_.is_at_rate_limit(now));
    session->log_merge_doubts();
    if (const auto news = memory_.news(); news && options_.log) options_.log(news->level, news->line);
    next_sweep_ = now + kSweepInterval;
  }
  // Set the flag before looking for work. A thread that adds work later finds the flag set and wakes this function.
  housekeeping_sleeps_ = true;
  const bool is_busy = operations_.size() > 0 || joining_ || former_ || session->has_put_off() || broker_->needs_run();
  if (is_busy) housekeeping_sleeps_ = false;
  Duration pause = is_busy ? kHouseInterval : std::clamp(until_expiry, kSweepInterval, kIdleInterval);
  if (until_expiry == Duration{0}) {
    pause = std::clamp(strand_.now() - now, kShortestPause, kHouseInterval);
    next_expiry_run_ = now;
  }
  house_timer_ = strand_.call_later(pause, [this] { run_housekeeping(); });
}

void Node::Impl::wake_housekeeping() {
  if (housekeeping_sleeps_ && housekeeping_sleeps_.exchange(false)) strand_.post([this] { run_housekeeping(); });
}

void Node::Impl::on_view(const MembershipView& view) {
  disk_allowance_ = view.disk_allowance;
  excluded_.clear();
  for (const Symptom& symptom : view.symptoms) {
    if (symptom.kind == Symptom::Kind::excluded) excluded_.insert(symptom.node);
  }
  is_excluded_ = excluded_.contains(id_);
  update_broker();
  // Until the repair, no failover brings these keys into the reach of an excluded member.
  std::set<NodeId> cut_off;
  for (const Symptom& symptom : view.symptoms) {
    if (is_excluded_ && symptom.is_of_link() && symptom.involves(id_))
      cut_off.insert(symptom.node == id_ ? symptom.peer : symptom.node);
  }
  current()->forwarder().set_cut_off_peers(std::move(cut_off));
  memory_.set_view(view);
  if (!memory_.parts_of_members().empty()) wake_eviction();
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
