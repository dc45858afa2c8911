#include "node/placement/placement_service.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <shared_mutex>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "base/assert.h"
#include "base/handler_scope.h"
#include "map/node_roles.h"
#include "node/session/table/partition_table.h"

namespace dht::detail {
namespace {

/// After slower handlers, the next observer gets a new state.
constexpr Duration kOldestToldState = std::chrono::milliseconds(10);

PlacementState placement_in(const node::PartitionTable& table) {
  PlacementState state{.map = table.map()};
  for (PartitionId partition = 0; partition < table.size(); ++partition) {
    if (state.map->partitions[partition].primary != table.self()) continue;
    if (const auto ownership = table.ownership(partition)) state.owned.push_back(*ownership);
  }
  state.lease_since = table.cluster_time(table.now()).lease_since;
  return state;
}

/// A membership announces no end of a lease, and may also give one up early.
Instant next_look(const PlacementState& state, Instant now) {
  const Duration lease = std::chrono::milliseconds(state.map->settings.lease_ms);
  if (state.owned.empty()) return now + lease / 4;
  const Instant until = state.owned.front().until;
  const bool is_end_known = until > now;
  return is_end_known ? std::min(until, now + lease / 4) : now + lease / 32;
}

bool is_same_ownership(const Ownership& a, const Ownership& b) {
  return a.partition == b.partition && a.term == b.term && a.cluster == b.cluster;
}

std::vector<Ownership> owned_only_in(const PlacementState& state, const PlacementState& other) {
  std::vector<Ownership> owned;
  for (const Ownership& one : state.owned) {
    const auto found = std::ranges::lower_bound(other.owned, one.partition, {}, &Ownership::partition);
    const bool is_in_both = found != other.owned.end() && is_same_ownership(*found, one);
    if (!is_in_both || state.lease_since != other.lease_since) owned.push_back(one);
  }
  return owned;
}

std::vector<NodeRecord> members_only_in(const ClusterMapPtr& map, const ClusterMapPtr& other) {
  std::vector<NodeRecord> members;
  if (!map || map == other) return members;
  for (const NodeRecord& node : map->nodes) {
    const NodeRecord* const found = other ? other->find(node.id) : nullptr;
    const bool is_in_both =
        cluster::is_member(found) && found->address == node.address && found->metadata == node.metadata;
    if (cluster::is_member(&node) && !is_in_both) members.push_back(node);
  }
  return members;
}

/// True if `change_between` would find nothing.
bool is_unchanged(const PlacementState& before, const PlacementState& after) {
  return before.map == after.map && (after.owned.empty() || before.lease_since == after.lease_since) &&
         std::ranges::equal(before.owned, after.owned, is_same_ownership);
}

PlacementChange change_between(const PlacementState& before, const PlacementState& after) {
  std::vector<PartitionId> lost;
  for (const Ownership& one : owned_only_in(before, after))
    lost.push_back(one.partition);
  return {.before = before.map,
          .after = after.map,
          .gained = owned_only_in(after, before),
          .lost = std::move(lost),
          .members_up = members_only_in(after.map, before.map),
          .members_down = members_only_in(before.map, after.map)};
}

}  // namespace

class PlacementService::Observer {
 public:
  explicit Observer(PlacementHandler handler) : handler_(std::move(handler)) {}

  /// `version` is that of `state`. It spares an idle observer the comparison.
  void tell(const std::shared_ptr<const PlacementState>& state, std::uint64_t version) noexcept {
    const std::lock_guard lock(mutex_);
    if (has_ended_) return;
    const auto before = std::exchange(told_, state);
    const bool is_same_version = std::exchange(told_version_, version) == version;
    if (before && (is_same_version || is_unchanged(*before, *state))) return;
    const PlacementChange change = before ? change_between(*before, *state) : change_between({}, *state);
    PlacementHandler running = std::move(handler_);  // it may end its own observation
    running(change);
    if (!has_ended_) handler_ = std::move(running);
  }

  bool has_ended() const noexcept { return has_ended_; }
  void end() {
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
    handler_ = nullptr;
  }

 private:
  std::recursive_mutex mutex_;  ///< guards all members, and is held while the handler runs
  PlacementHandler handler_;
  std::shared_ptr<const PlacementState> told_;  ///< null before the first call
  std::uint64_t told_version_ = 0;
  std::atomic<bool> has_ended_ = false;
};

template <typename Read>
auto PlacementService::with_table(Read read) const {
  using Result = std::invoke_result_t<Read, const node::PartitionTable&>;
  if (is_inherited()) return Result{};
  const std::shared_lock lock(source_mutex_);
  const auto table = source_.table && !is_hidden_ ? source_.table() : nullptr;
  return table ? read(*table) : Result{};
}

void PlacementService::note_use() {
  if (is_inherited()) throw std::system_error(Errc::stopped, base::kInheritedText);
  used_in_ = base::ForkGuard(scheduler_);
  is_in_use_ = true;
}

void PlacementService::attach(Source source) {
  if (source.table) note_use();
  {
    const std::lock_guard lock(source_mutex_);
    source_ = std::move(source);
  }
  wake();
}

void PlacementService::set_hidden(bool is_hidden) {
  is_hidden_ = is_hidden;
  wake();
}

void PlacementService::wake() {
  if (has_strand_ && !is_posted_ && !is_posted_.exchange(true)) strand_->get().post([this] { tell_observers(); });
}

void PlacementService::close() {
  {
    const base::Lock lock(mutex_);
    is_closed_ = true;
  }
  detach();
  if (!strand_) return;
  if (!strand_->get().is_virtual() && strand_->get().runs_on_this_thread())
    base::rule_broken("A node was destroyed in a handler of its Placement. Destroy it on another thread");
  strand_->get().close();
  look();
  const base::HandlerScope scope;
  for (const auto& observer : observers()) {
    observer->tell(state_, version_);
    observer->end();
  }
}

PartitionId PlacementService::partition_of(std::string_view key) const {
  return with_table([key](const node::PartitionTable& table) { return table.partition_of(key); });
}

std::optional<NodeRecord> PlacementService::primary_of(std::string_view key) const {
  return with_table([key](const node::PartitionTable& table) {
    const ClusterMapPtr map = table.map();
    const NodeRecord* const primary = map->find(map->partitions[table.partition_of(key)].primary);
    return cluster::is_member(primary) ? std::optional(*primary) : std::nullopt;
  });
}

std::optional<Ownership> PlacementService::owns(PartitionId partition) const {
  return with_table([partition](const node::PartitionTable& table) { return table.ownership(partition); });
}

std::optional<Ownership> PlacementService::owns_key(std::string_view key) const {
  return with_table([key](const node::PartitionTable& table) { return table.ownership(table.partition_of(key)); });
}

Instant PlacementService::now() const {
  if (is_inherited()) return {};
  const std::shared_lock lock(source_mutex_);
  return source_.clock != nullptr ? source_.clock->now() : Instant{};
}

Observation PlacementService::observe(PlacementHandler handler) {
  if (!handler) throw std::invalid_argument("Placement::observe needs a handler");
  note_use();
  auto observer = std::make_shared<Observer>(std::move(handler));
  const base::Lock lock(mutex_);
  if (is_closed_) return {};
  if (!strand_) strand_.emplace(scheduler_);
  has_strand_ = true;
  observers_.push_back(observer);
  wake();
  return Observation([observer = std::move(observer), made_in = used_in_.load()]() mutable {
    made_in.is_inherited() ? base::abandon(observer) : observer->end();
  });
}

std::vector<std::shared_ptr<PlacementService::Observer>> PlacementService::observers() {
  const base::Lock lock(mutex_);
  std::erase_if(observers_, [](const auto& observer) { return observer->has_ended(); });
  return observers_;
}

Instant PlacementService::look() {
  auto state = std::make_shared<const PlacementState>(with_table(placement_in));
  if (!state_ || !is_unchanged(*state_, *state)) ++version_;
  state_ = std::move(state);
  return now();
}

void PlacementService::tell_observers() {
  timer_.reset();
  is_posted_ = false;  // before the look, so that no change is missed
  const auto all = observers();
  if (all.empty()) return;
  Instant looked_at = look();
  const auto due = state_->map ? std::optional(next_look(*state_, looked_at)) : std::nullopt;
  for (const auto& observer : all) {
    if (std::chrono::abs(now() - looked_at) > kOldestToldState) looked_at = look();
    observer->tell(state_, version_);
  }
  if (due) timer_ = strand_->get().call_later(std::max(*due - now(), Duration::zero()), [this] { tell_observers(); });
}

}  // namespace dht::detail
