#include <algorithm>
#include <system_error>
#include <utility>

#include <dht/node.h>

#include "base/time_budget.h"
#include "base/transaction_run.h"
#include "node/node_impl.h"
#include "node/runtime/last_leave.h"
#include "node/runtime/readiness.h"

namespace dht {

Node::Node(NodeOptions options) : Node(std::move(options), NodeParts{}) {}

Node::Node(NodeOptions options, NodeParts parts)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(parts))) {}

/// Calls `stop` while `impl_` still exists, because `stop` calls handlers that may call this node.
Node::~Node() {
  if (impl_->is_needed()) node::leave_or_warn(*this, impl_->options(), may_block());
  impl_->stop();
}

void Node::join(std::string_view peers, JoinGoal goal, StatusHandler handler) {
  impl_->join(peers, goal, std::move(handler));
}

void Node::leave(StatusHandler handler) { impl_->leave(std::move(handler)); }
void Node::step_aside(StatusHandler handler) { impl_->step_aside(std::move(handler)); }
void Node::leave_for_good(StatusHandler handler) { impl_->leave_for_good(std::move(handler)); }
void Node::forget(std::string_view name, StatusHandler handler) {
  impl_->forget(std::string(name), std::move(handler));
}
void Node::recover(StatusHandler handler) { impl_->recover(std::move(handler)); }
void Node::raise_protocol(StatusHandler handler) { impl_->raise_protocol(std::move(handler)); }
void Node::find_cut(CutHandler handler) { impl_->find_cut(std::move(handler)); }

namespace {

/// Starts an asynchronous call and waits for its result. Throws std::system_error if the call fails.
template <typename Start>
void wait_for(bool may_block, Start start) {
  if (!may_block) throw std::system_error(make_error_code(Errc::would_deadlock));
  WaitableEvent completion;
  Status result;
  start([&](Status status) {
    result = std::move(status);
    completion.signal();
  });
  completion.wait();
  if (result) throw std::system_error(result.code, result.message);
}

}  // namespace

void Node::join(std::string_view peers) {
  wait_for(may_block(), [&](StatusHandler handler) { join(peers, std::move(handler)); });
}

void Node::leave() {
  wait_for(may_block(), [&](StatusHandler handler) { leave(std::move(handler)); });
}

const std::string& Node::name() const noexcept { return impl_->options().name; }

NodeId Node::id() const noexcept { return impl_->id(); }

Address Node::address() const { return impl_->address(); }

NodeStatus Node::status() const { return impl_->status(); }

void Node::fetch_statistics(StatisticsHandler handler) { impl_->fetch_statistics(std::move(handler)); }
ClusterMapPtr Node::map() const { return impl_->map(); }

bool Node::is_ready() const { return impl_->is_ready(*impl_->map()); }

void Node::wait_until_ready(std::chrono::milliseconds timeout) {
  if (!is_ready() && !may_block()) throw std::system_error(make_error_code(Errc::would_deadlock));
  if (base::poll_until([this] { return is_ready() || impl_->has_failed(); }, timeout)) {
    if (!impl_->has_failed()) return;
    throw std::system_error(Errc::stopped, "the node cannot use its storage");
  }
  node::throw_not_ready(status(), timeout);
}

bool Node::has_cluster() const noexcept { return impl_->has_cluster(); }
bool Node::has_left() const noexcept { return impl_->has_left(); }
bool Node::may_start_again() const noexcept { return impl_->may_start_again(); }

std::vector<std::string> Node::peers() const {
  const NodeStatus status = impl_->status();
  std::vector<std::string> others;
  for (const MemberStatus& member : status.members) {
    if (member.id != status.id && member.state != NodeState::joining) others.push_back(member.name);
  }
  std::sort(others.begin(), others.end());
  others.erase(std::unique(others.begin(), others.end()), others.end());  // a new member may have a down member's name
  others.insert(others.begin(), status.name);
  return others;
}

const NodeMetrics& Node::metrics() const noexcept { return impl_->metrics(); }

OperationId Node::do_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  return impl_->get(key, options, std::move(handler));
}

OperationId Node::do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  if (options.precondition.kind == Precondition::Kind::value)
    return base::write_as_transaction(*this, request, options, std::move(handler));
  return impl_->write(request, options, std::move(handler));
}

OperationId Node::do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                              TransactionHandler handler) {
  return impl_->transact(steps, options, std::move(handler));
}

OperationId Node::do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  return impl_->list(from, options, std::move(handler));
}

OperationId Node::do_read_changes(const ChangeQuery& query, ChangePageHandler handler) {
  return impl_->read_changes(query, std::move(handler));
}

std::shared_ptr<pubsub::Broker> Node::do_broker() { return impl_->broker(); }

void Node::do_cancel(OperationId operation) { impl_->cancel(operation); }

std::string Node::do_explain(std::error_code error) const {
  if (error != Errc::no_cluster) return {};
  return node::why_not_ready(status()) + " Call wait_until_ready() before the first operation";
}

Scheduler* Node::do_time_source() { return &impl_->scheduler(); }

bool Node::runs_on_this_thread() const noexcept { return impl_->runs_on_this_thread(); }

void Node::do_expect(std::span<const std::string_view> keys) { impl_->expect(keys); }

}  // namespace dht
