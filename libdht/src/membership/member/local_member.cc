#include "membership/member/local_member.h"

#include <utility>

#include "leader/integrity/eligible_copies.h"
#include "leader/refusal.h"
#include "membership/context/map_log_lines.h"

namespace dht::cluster {
namespace {

bool has_new_address(const MemberOptions& options, const RestartRecord::Content& stored) {
  if (!options.past) return false;
  if (stored.address != Address{}) return stored.address != options.address;
  const NodeRecord* const listed = options.past->map->find(options.id);
  return listed != nullptr ? listed->address != options.address : options.past->is_renewed;
}

}  // namespace

MemberIdentity::MemberIdentity(LocalMember& member)
    : rollbacks(member.options().storage, member.scheduler()),
      restart_record(member.options().storage, member.scheduler()),
      confinement(member, restart_record, has_new_address(member.options(), restart_record.content())),
      filter(member, rollbacks, confinement, restart_record) {}

void MemberIdentity::start(const LocalMember& member) {
  RestartRecord::Content& stored = restart_record.content();
  const auto& gaps = rollbacks.restore_gaps(stored.gaps, has_new_address(member.options(), stored), member.boot());
  stored.address = member.options().address;
  if (std::exchange(stored.gaps, gaps) != gaps) restart_record.note_change();
  confinement.start();
  filter.on_map();
}

LocalMember::LocalMember(MemberOptions given, Scheduler& scheduler, Transport& transport)
    : MemberContext(std::move(given), scheduler), transport_(transport) {
  exclude_older_peers(*map());
  if (!has_past()) return;
  store_.keep(*options().past);
  if (const ClusterMapPtr& accepted = options().past->voter.map) exclude_older_peers(*accepted);
}

void LocalMember::set_map_handlers(Function<void()> on_adopted, Function<void()> on_forgotten) {
  on_adopted_ = std::move(on_adopted);
  on_forgotten_ = std::move(on_forgotten);
}

void LocalMember::adopt(const ClusterMapPtr& map) {
  const ClusterMapPtr before = this->map();  // only this strand changes the map
  if (!is_newer(*map, *before)) return;
  if (map->find(id()) == nullptr && !expects_removal_) return on_forgotten_();
  set_map(map);
  clock_.on_map(*before, *map);
  exclude_older_peers(*map);
  history_.add(map);
  former_members_.follow(*before, *map);
  addresses_.on_map(*map);
  // Before the map is stored, because the next process could not work this out from that map alone.
  RestartRecord& record = identity_.restart_record;
  if (follow_eligible_copies(*before, *map, record.content().eligible_copies)) record.note_change();
  store_.keep_map(map);
  remember_members();
  identity_.rollbacks.keep_only(*map);
  identity_.filter.on_map();
  if (options().log) {
    for (const MapLogLine& item : describe_changes(*before, *map, id()))
      log(item.level, item.line);
  }
  data_.apply([map](MembershipCallbacks& node) { node.on_map(map); });
  // Each version has a day of its own, and a new leader goes on from the time in the view.
  if (map->least_protocol > before->least_protocol) {
    MembershipView current = view();
    if (std::exchange(current.protocol_raise_in, std::nullopt)) set_view(std::move(current));
  }
  on_adopted_();
}

Instant LocalMember::leader_heard(ClusterId cluster) const {
  const auto found = heard_.find(cluster);
  return found == heard_.end() ? Instant{Duration::min()} : found->second;
}

void LocalMember::become(const ClusterMapPtr& map) {
  clock_.on_entered(*map);
  set_least_protocol(map->nodes.size() > 1 ? map->least_protocol : kBaseProtocol);
  history_.add(map);
  former_members_.follow(*this->map(), *map);
  identity_.restart_record.content().eligible_copies.clear();
  heard_.clear();
  note_leader_heard(map->cluster);
  addresses_.on_entered(*map);
  set_map(map);
  identity_.filter.on_map();
}

Task<> LocalMember::keep(StoredMembership membership) {
  Task<> stored;
  store_.keep(std::move(membership));
  // In this order, because a node with a file but without its stored membership would never bootstrap.
  store_.when_durable([this, done = stored.handler()]() mutable {
    remember_members();
    remembered_.when_written(std::move(done));
  });
  return stored;
}

void LocalMember::remember_members() {
  if (store_.map() && !store_.is_seeking() && !store_.has_left()) remembered_.follow(*store_.map());
}

void LocalMember::hand_over(std::vector<wire::HandOverOrder> orders) {
  data_.notify([orders = std::move(orders)](MembershipCallbacks& node) {
    for (const wire::HandOverOrder& order : orders)
      node.on_hand_over(order.partition, order.epoch);
  });
}

void LocalMember::set_target(ClusterMapPtr map) {
  if (!map) {
    target_history_.reset();
  } else if (target_) {
    target_history_->add(map);
  } else {
    target_history_.emplace(map);
  }
  clock_.on_target(map);
  target_ = std::move(map);
}

std::optional<wire::Answer> LocalMember::expand_map(wire::Call& call) {
  if (!call.map_update) return std::nullopt;
  const MapWithDigest& newest = history_.newest();
  const bool is_outdated = call.kind == wire::CallKind::push_map && call.map_update->revision <= newest.map->revision;
  call.map = is_outdated ? newest.map : history_.apply(*call.map_update, newest);
  if (call.map) return std::nullopt;
  wire::Answer refused = refusal_for_now(Errc::not_applied, "the differences do not apply to this node's map");
  refused.known_digest = newest.digest;
  return refused;
}

void LocalMember::shorten_map(wire::Answer& answer, std::uint64_t callers_digest) {
  if (answer.map) answer.map_update = history_.make_update(answer.map, callers_digest);
  if (answer.map_update) answer.map = nullptr;
}

MembershipView LocalMember::view() const {
  std::lock_guard lock(mutex_);
  return view_;
}

void LocalMember::set_view(MembershipView view, bool is_awaited) {
  view.is_misplaced = is_misplaced();
  view.holds_requests = holds_requests_;
  view.outage = misplaced_;
  auto tell = [view](MembershipCallbacks& node) { node.on_view(view); };
  is_awaited ? data_.apply(std::move(tell)) : data_.notify(std::move(tell));
  std::lock_guard lock(mutex_);
  view_ = std::move(view);
}

void LocalMember::set_misplaced(std::string reason, bool holds_requests) {
  if (reason == misplaced_ && holds_requests == holds_requests_) return;
  misplaced_ = std::move(reason);
  holds_requests_ = holds_requests;
  if (is_misplaced()) log(holds_requests ? LogLevel::info : LogLevel::warning, misplaced_);
  set_view(view());
}

void LocalMember::stop() {
  calls_.stop();
  store_.stop();
  remembered_.stop();
  identity_.rollbacks.stop();
  identity_.restart_record.stop();
  data_.fall_silent();
  drop_delayed_tasks();
}

}  // namespace dht::cluster
