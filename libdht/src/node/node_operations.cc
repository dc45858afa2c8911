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
/// The same while half of the reserve is in use. Each run looks at all partitions, so a shorter time costs too much.
constexpr Duration kUrgentEvictionInterval = std::chrono::milliseconds(1);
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
  const bool must_defer = base::HandlerScope::must_defer_answer();
  const base::HandlerScope scope;
  const std::error_code error = check_request(key);
  if (error && !must_defer) {
    handler(error, std::nullopt);
    return 0;
  }
  const OperationId id = operations_.next_id();
  const SessionPtr session = current();
  const auto make_operation = [&] {
    auto operation =
        node::make_operation(node::Operation::Kind::get, id, session->cluster(), deadline_after(options.deadline));
    if (options.changed_from) operation->deadline = operation->deadline + node::kWaitMargin;
    operation->changed_from = options.changed_from;
    operation->key = key;
    operation->on_get = std::move(handler);
    return operation;
  };
  if (must_defer) {
    begin_later(make_operation(), error);
    return id;
  }
  // A repeated read uses the session in which it began: the node's current session may be in another cluster.
  GetHandler from_replica = [asked = session.get(), id](std::error_code late_error, std::optional<Entry> entry) {
    asked->end_read(id, late_error, std::move(entry));
  };
  node::OperationPtr refused;
  auto here = session->read(key, options, from_replica, [&] {
    node::OperationPtr operation = make_operation();
    operation->state = node::Operation::State::in_replica;
    if (!add(operation)) refused = std::move(operation);
  });
  if (refused) refused->fail(Errc::stopped);
  if (here.outcome) {
    handler(here.outcome->error, std::move(here.outcome->entry));
    return 0;
  }
  if (!here.is_served) begin(session, make_operation(), here.primary);
  return id;
}

OperationId Node::Impl::write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  if (options.precondition.kind == Precondition::Kind::value) {
    return write_as_transaction(request, options, std::move(handler));
  }
  const bool must_defer = base::HandlerScope::must_defer_answer();
  const base::HandlerScope scope;
  std::error_code error = check_request(request.key);
  if (!error && request.value.size() > options_.max_value_bytes) error = Errc::too_large;
  if (!error && !options.ttl.is_valid()) error = Errc::invalid_argument;
  if (error && !must_defer) {
    handler(error, {});
    return 0;
  }
  const OperationId id = operations_.next_id();
  const SessionPtr session = current();
  const auto make_operation = [&] {
    auto operation =
        node::make_operation(node::Operation::Kind::write, id, session->cluster(), deadline_after(options.deadline));
    operation->on_write = std::move(handler);
    return operation;
  };
  const auto make_whole_operation = [&] {
    node::OperationPtr operation = make_operation();
    operation->key = request.key;
    operation->value = request.value;
    operation->write_kind = request.kind;
    operation->precondition = options.precondition;
    operation->ttl = options.ttl;
    return operation;
  };
  if (must_defer) {
    begin_later(error ? make_operation() : make_whole_operation(), error);
    return id;
  }
  WriteHandler from_replica = [this, id](std::error_code result_error, WriteResult result) {
    if (auto operation = operations_.take(id)) operation->on_write(result_error, result);
  };
  node::OperationPtr refused;
  auto here = session->write(request, options, from_replica, [&] {
    node::OperationPtr operation = make_operation();
    operation->state = node::Operation::State::in_replica;
    if (!add(operation)) refused = std::move(operation);
  });
  if (refused) refused->fail(Errc::outcome_unknown);
  if (here.outcome) {
    handler(here.outcome->error, here.outcome->result);
    return 0;
  }
  if (!here.is_served) begin(session, make_whole_operation(), here.primary);
  return id;
}

bool Node::Impl::add(node::OperationPtr& operation) {
  if (!operations_.add(operation)) return false;
  wake_housekeeping();
  return true;
}

void Node::Impl::begin(const SessionPtr& session, node::OperationPtr operation, NodeId primary) {
  operation->memory = request_memory_.take(operation->key.size() + operation->value.size() + operation->body.size());
  if (!operation->memory) return operation->fail(Errc::overloaded);
  if (!session->begin(operation, primary)) return operation->fail(Errc::stopped);
  wake_housekeeping();
}

void Node::Impl::begin_later(node::OperationPtr operation, std::error_code error) {
  const OperationId id = operation->id;
  if (!error) {
    operation->memory = request_memory_.take(operation->key.size() + operation->value.size() + operation->body.size());
    if (!operation->memory) error = Errc::overloaded;
  }
  if (!add(operation)) {
    // The strand runs no more tasks: the node is being destroyed.
    return base::HandlerScope::give([refused = std::move(operation)] { refused->fail(Errc::stopped); });
  }
  strand_.post([this, id, error] {
    if (!error) return current()->route(id);
    if (const auto refused = operations_.take(id)) refused->fail(error);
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
  session->retry_postponed();
  session->check_streams(now, disk_allowance_);
  session->end_writes_to_down_members(now, excluded_);
  if (joining_) joining_->retry_postponed();
  if (former_) {
    former_->retry_postponed();
    if (!needs_former_ && !operations_.has_in(former_->cluster())) forget_former();
  }
  Duration until_expiry = kSweepInterval;
  if (now >= next_expiry_run_) {
    until_expiry = session->end_expired(now);
    next_expiry_run_ = now + kSweepInterval;
  }
  if (now >= next_sweep_) {
    session->expire_parked_requests(now);
    session->drop_old_copies(now);
    session->watch_copies(now, disk_allowance_ > Duration{0} || copies_.is_at_rate_limit(now));
    session->log_merge_doubts();
    if (const auto news = memory_.news(); news && options_.log) options_.log(news->level, news->line);
    next_sweep_ = now + kSweepInterval;
  }
  // Set the flag before looking for work. A thread that adds work later finds the flag set and wakes this function.
  housekeeping_sleeps_ = true;
  const bool is_busy = operations_.size() > 0 || joining_ || former_ || session->has_put_off();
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
  // Until the repair, no failover brings these keys into the reach of an excluded member.
  std::set<NodeId> cut_off;
  for (const Symptom& symptom : view.symptoms) {
    if (is_excluded_ && symptom.is_of_link() && symptom.involves(id_))
      cut_off.insert(symptom.node == id_ ? symptom.peer : symptom.node);
  }
  current()->set_cut_off_peers(std::move(cut_off));
  memory_.set_view(view);
  if (!memory_.parts_of_members().empty()) wake_eviction();
}

void Node::Impl::wake_eviction() {
  const bool is_urgent = memory_.must_evict_now();
  std::atomic<bool>& will_run = is_urgent ? is_evicting_now_ : is_evicting_;
  if (will_run || will_run.exchange(true)) return;
  is_evicting_ = true;
  strand_.post([this, is_urgent] { evict_after(is_urgent ? kUrgentEvictionInterval : kEvictionInterval); });
}

void Node::Impl::evict_after(Duration wait) {
  eviction_timer_ = strand_.call_later(wait, [this] { evict(); });
}

void Node::Impl::evict() {
  is_evicting_now_ = false;
  is_evicting_ = current()->evict(strand_.now());
  if (is_evicting_) evict_after(kEvictionInterval);
}

}  // namespace dht
