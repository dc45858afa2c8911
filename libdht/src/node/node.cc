#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <dht/detail/node_hooks.h>
#include <dht/node.h>

#include "base/handler_scope.h"
#include "model/transaction_run.h"
#include "node/node_impl.h"
#include "node/runtime/departure.h"
#include "node/runtime/readiness.h"
#include "table/await_status.h"
#include "table/blocking_call.h"
#include "table/time_budget.h"

namespace dht {
namespace {

/// Fails an operation in a forked child.
void refuse_in_child(StatusHandler handler) { handler({Errc::stopped, base::kInheritedText}); }

}  // namespace

Node::Node(NodeOptions options) : Node(std::move(options), NodeParts{}) {}

Node::Node(NodeOptions options, NodeParts parts)
    : impl_(std::make_unique<Impl>(std::move(options), std::move(parts))) {}

/// Calls `stop` while `impl_` still exists, because `stop` calls handlers that may call this node.
Node::~Node() {
  if (impl_->is_inherited()) {
    base::abandon(impl_);
    return;
  }
  if (impl_->is_needed()) {
    node::depart(
        *this, impl_->options(),
        {.is_durable = impl_->is_durable(), .has_own_threads = impl_->has_own_threads(), .may_block = may_block()});
  }
  impl_->stop();
  detach_users();
}

void Node::join(std::string_view peers, JoinGoal goal, StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->join(peers, goal, std::move(handler));
}

void Node::leave(StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->membership().leave(std::move(handler));
}

void Node::step_aside(StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->step_aside(std::move(handler));
}

ScrubRequest Node::verify() { return impl_->is_inherited() ? 0 : impl_->verify(); }

void Node::leave_if_it_fits(StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->membership().leave_if_it_fits(std::move(handler));
}

void Node::leave_for_good(StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->leave_for_good(std::move(handler));
}

void Node::forget(std::string_view name, StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->membership().forget(std::string(name), std::move(handler));
}

void Node::force_forget(std::string_view names, StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->membership().force_forget(std::string(names), std::move(handler));
}

void Node::recover(StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->recover(std::move(handler));
}

void Node::raise_protocol(StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->raise_protocol(std::move(handler));
}

void Node::set_copies(CopyCounts counts, StatusHandler handler) {
  if (impl_->is_inherited()) return refuse_in_child(std::move(handler));
  impl_->set_copies(counts, std::move(handler));
}

void detail::NodeHooks::find_cut(Node& node, CutHandler handler) {
  if (node.impl_->is_inherited()) return void(base::refuse(Errc::stopped, std::move(handler)));
  node.impl_->find_cut(std::move(handler));
}

void Node::join(std::string_view peers, JoinGoal goal) {
  base::await_status(may_block(), [&](StatusHandler handler) { join(peers, goal, std::move(handler)); });
}

void Node::leave() {
  base::await_status(may_block(), [&](StatusHandler handler) { leave(std::move(handler)); });
}

void Node::set_copies(CopyCounts counts) {
  base::await_status(may_block(), [&](StatusHandler handler) { set_copies(counts, std::move(handler)); });
}

const std::string& Node::name() const noexcept { return impl_->options().name; }

NodeId Node::id() const noexcept { return impl_->id(); }

Address Node::address() const { return impl_->address(); }

NodeStatus Node::status() const {
  if (!impl_->is_inherited()) return impl_->status();
  NodeStatus status;
  status.outage = base::kInheritedText;
  return status;
}

void Node::fetch_statistics(StatisticsHandler handler) {
  if (impl_->is_inherited()) return void(base::refuse(Errc::stopped, std::move(handler)));
  impl_->membership().fetch_statistics(std::move(handler));
}

ClusterMapPtr Node::map() const {
  if (impl_->is_inherited()) throw std::system_error(Errc::stopped, base::kInheritedText);
  return impl_->map();
}

bool Node::is_ready() const { return !impl_->is_inherited() && impl_->is_ready(*impl_->map()); }

void Node::wait_until_ready(std::chrono::milliseconds timeout) {
  if (impl_->is_inherited()) throw std::system_error(Errc::stopped, base::kInheritedText);
  if (!is_ready() && !may_block()) throw std::system_error(make_error_code(Errc::would_deadlock));
  if (base::poll_until([this] { return is_ready() || impl_->has_failed(); }, timeout)) {
    if (!impl_->has_failed()) return;
    throw std::system_error(Errc::stopped, "the node cannot use its storage");
  }
  node::throw_not_ready(status(), timeout);
}

void Node::when_ready(std::chrono::milliseconds timeout, const std::stop_token& stop,
                      Function<void(std::error_code)> handler) {
  const auto look = [this]() -> std::optional<std::error_code> {
    if (impl_->is_inherited() || impl_->has_failed()) return Errc::stopped;
    return is_ready() ? std::optional(std::error_code()) : std::nullopt;
  };
  node::poll_readiness(*this, look, timeout, stop, std::move(handler));
}

bool Node::has_cluster() const noexcept { return impl_->has_cluster(); }
bool Node::has_left() const noexcept { return impl_->has_left(); }
bool Node::may_start_again() const noexcept { return impl_->may_start_again(); }

std::vector<std::string> Node::peers() const {
  const NodeStatus status = this->status();
  std::vector<std::string> others;
  for (const MemberStatus& member : status.members) {
    if (member.id != status.id && member.state != NodeState::joining) others.push_back(member.name);
  }
  std::sort(others.begin(), others.end());
  others.erase(std::unique(others.begin(), others.end()), others.end());  // a new member may have a down member's name
  others.insert(others.begin(), status.name);
  return others;
}

Placement& Node::placement() noexcept { return impl_->placement(); }

const NodeMetrics& Node::metrics() const noexcept { return impl_->metrics(); }

OperationId Node::do_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  if (impl_->is_inherited()) return base::refuse(Errc::stopped, std::move(handler));
  return impl_->get(key, options, handler);
}

OperationId Node::do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  if (impl_->is_inherited()) return base::refuse(Errc::stopped, std::move(handler));
  if (options.precondition.kind == Precondition::Kind::value)
    return base::write_as_transaction(*this, request, options, std::move(handler));
  return impl_->write(request, options, handler);
}

OperationId Node::do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                              TransactionHandler handler) {
  if (impl_->is_inherited()) return base::refuse(Errc::stopped, std::move(handler));
  return impl_->transact(steps, options, std::move(handler), node::Scope::cluster);
}

OperationId Node::do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  if (impl_->is_inherited()) return base::refuse(Errc::stopped, std::move(handler));
  return impl_->list(from, options, std::move(handler));
}

OperationId Node::do_read_changes(const ChangeQuery& query, ChangePageHandler handler) {
  if (impl_->is_inherited()) return base::refuse(Errc::stopped, std::move(handler));
  return impl_->read_changes(query, std::move(handler));
}

detail::Inspection& detail::NodeHooks::inspection(Node& node) noexcept { return node.impl_->inspection(); }

detail::OutcomeFinder& detail::NodeHooks::outcome_finder(Node& node) noexcept { return *node.impl_; }

std::uint64_t detail::NodeHooks::cluster_time_ms(Node& node) { return node.impl_->cluster_time_ms(); }

std::shared_ptr<pubsub::Broker> Node::do_broker() {
  return impl_->is_inherited() ? pubsub::stopped_broker() : impl_->broker();
}

void Node::do_cancel(OperationId operation) {
  if (!impl_->is_inherited()) impl_->cancel(operation);
}

std::string Node::do_explain(std::error_code error) const {
  if (impl_->is_inherited()) return base::kInheritedText;
  if ((error == Errc::not_applied || error == Errc::outcome_unknown) && impl_->is_stalled())
    return base::kStalledLoopText;
  if (error == Errc::not_applied && impl_->is_misplaced()) return status().outage;
  if (error == std::errc::timed_out && !is_ready()) return node::why_not_ready(status());
  if (error == Errc::not_applied && impl_->map()->copies.minimum > 1) return node::describe_shortage(status());
  if (error != Errc::no_cluster) return {};
  if (has_cluster()) return status().outage;
  return node::why_not_ready(status()) + " Call wait_until_ready() before the first operation";
}

bool Node::do_is_private_copy() const { return has_left(); }

Scheduler* Node::do_time_source() { return &impl_->scheduler(); }

bool Node::runs_on_this_thread() const noexcept { return impl_->runs_on_this_thread(); }

void Node::do_expect(std::span<const std::string_view> keys) {
  if (!impl_->is_inherited()) impl_->expect(keys);
}

}  // namespace dht
