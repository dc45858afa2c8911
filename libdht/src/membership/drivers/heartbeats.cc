#include "membership/drivers/heartbeats.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "lease/rules.h"

namespace dht::cluster {
namespace {

/// How long an extra heartbeat waits, so that it can carry further reports.
constexpr Duration kSpacing = std::chrono::milliseconds(1);
constexpr std::uint64_t kMostClaimsInFlight = 4;

/// Sets `Warning::peer` in the warnings about room for which a member's old files may be the cause.
void name_old_files(std::vector<Warning>& warnings) {
  using enum Warning::Kind;
  for (const Warning& replaced : warnings) {
    if (replaced.kind != directory_replaced || replaced.missing_bytes == 0) continue;
    for (Warning& warning : warnings) {
      const bool is_of_member = warning.kind == puts_refused || warning.kind == no_room_for_share;
      const bool is_of_all = warning.kind == no_room_for_copies || warning.kind == no_room_for_member_loss ||
                             warning.kind == no_room_for_zone_loss;
      if (is_of_all || (is_of_member && warning.node == replaced.node)) warning.peer = replaced.node;
    }
  }
}

constexpr Duration kLeaderStart = std::chrono::seconds(1);

}  // namespace

// A new node is a cluster of one. Without durable storage it has a lease at once. With durable storage it gets its
// lease only after its founding record is on disk.
Heartbeats::Heartbeats(LocalMember& member, LeaderDriver& leader, Function<void(const ClusterMapPtr&)> learn,
                       Function<void()> on_beat, Function<void()> on_superseded)
    : member_(member),
      leader_(leader),
      learn_(std::move(learn)),
      on_beat_(std::move(on_beat)),
      on_superseded_(std::move(on_superseded)),
      lease_(member.is_durable() ? lease::NodeLease()
                                 : lease::NodeLease(lease::end_at_holder(member.scheduler().now(), member.lease()))),
      sent_claims_(rollbacks_.stored_claims()),
      lease_until_ns_(lease_.until().since_start.count()),
      lease_since_ns_(member.scheduler().now().since_start.count()) {}

Heartbeats::~Heartbeats() = default;

void Heartbeats::start() {
  is_running_ = true;
  leader_since_ = member_.scheduler().now();  // the leader does not know this process yet
  last_beat_ = leader_since_;
  if (member_.has_past()) symptoms_.check_links_first();
  beat();
}

void Heartbeats::begin() {
  logged_loss_ = false;
  forget_report();
  drop_lease();
}

void Heartbeats::follow(const ClusterMap& map) {
  if (map.leader == leader_id_) return;
  leader_since_ = member_.scheduler().now();
  send_soon();
}

void Heartbeats::stop() {
  is_running_ = false;
  timer_.reset();
  report_timer_.reset();
}

void Heartbeats::give_up() {
  stop();
  drop_lease();
}

void Heartbeats::give_lease_back() {
  has_given_lease_back_ = true;
  drop_lease();
}

Instant Heartbeats::reserve_lease(Instant now, Instant until) {
  const base::Lock lock(reservation_mutex_);
  until = std::min(until, lease_until());
  if (is_departing_ || until <= now) return now;
  reserved_until_ = std::max(reserved_until_, until);
  return until;
}

Instant Heartbeats::set_departing(bool is_departing) {
  const base::Lock lock(reservation_mutex_);
  is_departing_ = is_departing;
  return reserved_until_;
}

void Heartbeats::keep_pace() {
  // A leader may also ask halfway between two heartbeats. Each heartbeat costs a sync, so that question causes none.
  if (is_running_ && member_.scheduler().now() - last_beat_ >= lease::ask_interval(member_.lease()) * 3 / 4) beat();
}

void Heartbeats::beat() {
  on_beat_();
  log_loss();
  member_.clock().keep_time();
  if (!member_.is_stalled()) leader_.renew();
  send();
  last_beat_ = member_.scheduler().now();
  // A voter sends its heartbeat when the leader asks it for confirmation (`keep_pace`). So a voter's timer is an eighth
  // longer: it fires only if the leader does not ask in time.
  const Duration interval = lease::ask_interval(member_.lease());
  const ClusterMapPtr map = member_.map();
  const bool is_asked = map->is_voter(member_.id()) && map->leader != member_.id();
  timer_ = member_.scheduler().call_later(is_asked ? interval + interval / 8 : interval, [this] { beat(); });
}

void Heartbeats::log_loss() {
  if (logged_loss_ || !has_had_lease() || holds_lease()) return;
  logged_loss_ = true;
  if (member_.is_stalled()) return;  // the LoopWatchdog has logged the cause
  member_.log(LogLevel::warning, "this node holds no lease any more: " + describe_loss());
}

std::string Heartbeats::describe_loss() const {
  if (symptoms_.is_excluded())
    return "the leader has excluded it. It passes requests on where it can, and returns by itself when the fault is "
           "over";
  const Duration gap = member_.scheduler().now() - last_beat_;
  if (gap > member_.lease() / 2) {
    return fmt::format(
        "it was paused or overloaded, and sent no heartbeat for {} ms. Requests are refused until it has "
        "a new lease",
        gap / std::chrono::milliseconds(1));
  }
  return "it has no contact with a majority of the voters. Requests are refused until it has";
}

void Heartbeats::log_new_warnings(const std::vector<Warning>& warnings) {
  for (const Warning& warning : warnings) {
    using enum Warning::Kind;
    constexpr std::array kLogged{no_room_for_copies, wrong_clock,     slow_disk,
                                 directory_replaced, no_disk_reserve, blocking_intent};
    if (std::ranges::count(kLogged, warning.kind) == 0) continue;
    const auto is_same = [&](const Warning& known) {
      return known.kind == warning.kind && known.node == warning.node && known.relief == warning.relief;
    };
    if (std::ranges::none_of(member_.view().warnings, is_same))
      member_.log(LogLevel::warning, describe(warning, *member_.map()));
  }
}

StorageStatistics Heartbeats::entries_for(const ClusterMap& target) const {
  const auto is_target = [&](ClusterId cluster) { return target.is_or_was(cluster); };
  if (!report_ || std::ranges::any_of(report_->content.copies_of, is_target)) return {};
  return report_->content.statistics;
}

void Heartbeats::send_within(Duration time) {
  const Duration wait = std::max(time, kSpacing);
  const Instant at = member_.scheduler().now() + wait;
  if (due_ && *due_ <= at) return;
  due_ = at;
  member_.later(wait, [this, at] {
    if (due_ != at) return;  // an earlier heartbeat has replaced this one
    due_.reset();
    send();
  });
}

void Heartbeats::send() {
  if (!is_running_ || member_.is_stalled()) return;
  ask_for_report();
  // Send heartbeats to the target cluster only while its map lists this node as joining. Later, the target's leader
  // would take a heartbeat as proof that this node has switched to that cluster.
  const ClusterMapPtr target = member_.target();
  if (!target) return;
  const NodeRecord* self = target->find(member_.id());
  if (self != nullptr && self->state == NodeState::joining) send_to_target(target);
}

wire::LeaseRequest Heartbeats::ask_with(lease::NodeLease& lease) {
  wire::LeaseRequest ask = lease.ask(++last_ask_, member_.scheduler().now());
  ask.boot = member_.boot();
  return ask;
}

void Heartbeats::ask_for_report() {
  if (member_.data().is_separate() && !report_timer_) {
    report_timer_ = member_.scheduler().call_later(lease::report_patience(member_.lease()), [this] { send_own(); });
  }
  asks_again_ = std::exchange(is_asking_, true);
  if (asks_again_) return;
  member_.data().ask([](const MembershipCallbacks& node) { return node.report(); },
                     [this, map = member_.map(), drops = drops_](NodeReport report) {
                       is_asking_ = false;
                       if (drops == drops_) report_ = Report{map, std::move(report)};
                       const bool asks_again = std::exchange(asks_again_, false);
                       send_own();
                       if (asks_again && is_running_) ask_for_report();
                     });
}

void Heartbeats::send_own() {
  report_timer_.reset();
  const ClusterMapPtr map = member_.map();
  if (!is_running_ || !report_ || report_->map->cluster != map->cluster) return;
  wire::Call call = member_.make_call(wire::CallKind::heartbeat);
  call.heartbeat.revision = report_->map->revision;
  call.report = report_->content;
  // Such a node may yet join a cluster that is not raised, and must then be able to go back with it.
  if (member_.store().has_left() || member_.store().is_seeking()) call.keeps_protocol = true;
  call.report.use = use_.on_report(map->table(), call.report.use);
  symptoms_.add_to(call.report);
  member_.identity().filter.add_warnings(call.report.warnings);
  call.heartbeat.eligible_copies = member_.identity().restart_record.content().eligible_copies;
  call.heartbeat.conditions_version = conditions_.version();
  has_own_entries_ = call.report.statistics.entries > 0;
  leader_id_ = map->leader;
  if (has_given_lease_back_ || !symptoms_.may_ask_for_lease()) return send_call(map, std::move(call), 0);
  // Make the request now: the lease counts from this moment, not from the moment when the claim is on disk.
  call.heartbeat.lease_ask = ask_with(lease_);
  call.heartbeat.is_returning = symptoms_.is_returning();
  call.heartbeat.lease_ask->holds_lease = holds_lease();
  // Make no more claims while the disk hangs. Otherwise this process could outbid one that has replaced it.
  if (rollbacks_.claims() - rollbacks_.stored_claims() < kMostClaimsInFlight) rollbacks_.claim();
  rollbacks_.when_durable_or_after(
      lease::claim_patience(member_.lease()), [this, map, call = std::move(call)]() mutable {
        if (call.heartbeat.lease_ask->number < last_sent_ask_) return;  // a newer report has overtaken this one
        last_sent_ask_ = call.heartbeat.lease_ask->number;
        // Send each count only once: the leader takes a repeated count for that of another process.
        const std::uint64_t stored = rollbacks_.stored_claims();
        const std::uint64_t claims = std::exchange(sent_claims_, stored) != stored ? stored : 0;
        call.heartbeat.lease_ask->claims = claims;
        send_call(map, std::move(call), claims);
      });
}

void Heartbeats::send_call(const ClusterMapPtr& map, wire::Call call, std::uint64_t claims) {
  const Instant asked = member_.scheduler().now();
  auto on_word = [this, map, claims, asked](std::error_code error, const wire::Answer& answer) {
    // If the leader remembers exactly `claims`, or more claims than this process has made, another process of this node
    // runs. Otherwise a later heartbeat of this process arrived first.
    const bool is_from_another = answer.remembered == claims || answer.remembered > rollbacks_.claims();
    if (!error && answer.error && answer.remembered != 0) return is_from_another ? on_superseded_() : void();
    on_answer(map, asked, error, answer);
  };
  if (map->leader == member_.id()) {
    // If this leader has no lease, another node may lead already: ask another member for the newest map.
    if (!leader_.holds_lease()) on_word(Errc::not_applied, {});
    return leader_.on_call(std::move(call), [on_word](const wire::Answer& answer) { on_word({}, answer); });
  }
  member_.calls().call(*map, map->leader, std::move(call), member_.lease(), std::move(on_word));
}

void Heartbeats::send_to_target(const ClusterMapPtr& target) {
  if (target_ != target->cluster) {
    target_ = target->cluster;
    target_lease_ = lease::NodeLease();
  }
  wire::Call call = member_.make_call(wire::CallKind::heartbeat);
  call.heartbeat.revision = target->revision;
  call.report.use = TableUse::unused;  // the leader may have made this node a member already
  call.heartbeat.lease_ask = ask_with(target_lease_);
  member_.calls().call(
      *target, target->leader, std::move(call), member_.lease(),
      [this, target, asked = member_.scheduler().now()](std::error_code error, const wire::Answer& answer) {
        if (!error && answer.heartbeat.grant && target->cluster == target_)
          target_lease_.on_grant(*answer.heartbeat.grant);
        on_answer(target, asked, error, answer);
      });
}

void Heartbeats::on_answer(const ClusterMapPtr& map, Instant asked, std::error_code error, const wire::Answer& answer) {
  if (error == Errc::stopped) return;
  const bool is_own = map->cluster == member_.map()->cluster;
  if (!error && !answer.error) member_.note_leader_heard(map->cluster);
  // Take the time before the lease: a node must not serve by a wrong time.
  if (!error) member_.clock().note_time(map->cluster, answer, asked);
  if (!error && !answer.error && is_own && map->leader != member_.id()) {
    member_.data().notify(
        [trip = member_.scheduler().now() - asked](MembershipCallbacks& node) { node.on_leader_answer(trip); });
  }
  // Take the map before the lease: a node that was down must not serve by its old map.
  if (!error && answer.map) learn_(answer.map);
  if (!error && is_own) on_own_answer(answer);
  if (!error && !answer.error) return;
  // A new leader refuses heartbeats until it has read the register, and moves nothing without this node's report.
  const bool is_leader_new = member_.scheduler().now() - leader_since_ < std::min(member_.lease(), kLeaderStart);
  if (!error && is_own && is_leader_new) send_within(kLeaderStart / 20);
  // The leader may have changed: ask another member for the newest map.
  const ClusterMapPtr newest = is_own ? member_.map() : member_.target();
  if (!newest || newest->cluster != map->cluster) return;
  survey_.greet_any(*newest, [this](const Greeting& greeting) {
    if (greeting.map()) learn_(greeting.map());
  });
}

void Heartbeats::on_own_answer(const wire::Answer& answer) {
  if (!answer.error) {
    for (const auto& [node, claims] : answer.heartbeat.member_claims)
      rollbacks_.remember(node, claims);
    if (answer.use) use_.on_answer(member_.map()->table(), *answer.use, answer.heartbeat.lacks_reports);
    update_view(answer);
  }
  if (!answer.heartbeat.grant || has_given_lease_back_) return;
  const bool had_ended = !holds_lease();
  log_loss();
  lease_.on_grant(*answer.heartbeat.grant);
  if (holds_lease() && std::exchange(logged_loss_, false)) member_.log(LogLevel::info, "this node holds a lease again");
  member_.data().when_applied([this, until = lease_.until(), drops = drops_] {
    if (drops == drops_) publish(until);
  });
  if (!had_ended || holds_lease() || member_.scheduler().now() - leader_since_ > member_.lease()) return;
  // A new leader may not be able to grant leases yet: ask again soon.
  member_.later(lease::ask_interval(member_.lease()) / 5, [this] { send_soon(); });
}

void Heartbeats::update_view(const wire::Answer& answer) {
  const wire::HeartbeatAnswer& told = answer.heartbeat;
  symptoms_.on_answer(told);
  if (told.conditions) conditions_.apply(*told.conditions);
  std::map<NodeId, MemberView> members;
  for (const auto& [node, ppm] : told.eviction_ppm)
    members[node] = {.node = node, .alive = true, .eviction_ppm = static_cast<std::uint32_t>(ppm)};
  for (const auto& [node, condition] : conditions_.members()) {
    MemberView& member = members.try_emplace(node, MemberView{.node = node}).first->second;
    member.alive = condition != wire::MemberCondition::silent;
    member.is_full = condition == wire::MemberCondition::full;
  }
  MembershipView view{.entries_elsewhere = told.entries_elsewhere, .write_pressure = told.write_pressure};
  view.expiring_elsewhere = told.expiring_elsewhere;
  if (told.protocol_raise_in_s) view.protocol_raise_in = std::chrono::seconds(*told.protocol_raise_in_s);
  for (const auto& [node, member] : members)
    view.members.push_back(member);
  for (const MemberView& member : view.members) {
    // A cache that is over its limit still takes puts.
    if (member.is_full && member_.map()->settings.when_full == WhenFull::refuse)
      view.warnings.push_back({Warning::Kind::puts_refused, member.node});
  }
  for (const Warning& warning : told.warnings) {
    const auto known = std::ranges::find(view.warnings, Warning{warning.kind, warning.node});
    if (known != view.warnings.end()) *known = warning;
    if (std::ranges::count(view.warnings, warning) == 0) view.warnings.push_back(warning);
  }
  member_.identity().filter.add_warnings(view.warnings);  // the leader hears of them only later
  std::stable_partition(view.warnings.begin(), view.warnings.end(),
                        [](const Warning& one) { return one.kind == Warning::Kind::forked_member; });
  name_old_files(view.warnings);
  log_new_warnings(view.warnings);
  view.draining = told.draining;
  view.copy_faults = answer.copy_faults;
  view.scrub_request = told.scrub_request;
  view.compares_copies = told.compares_copies;
  view.confirmed_copies = told.confirmed_copies;
  view.least_room_bytes = told.least_room_bytes;
  symptoms_.add_to(view);
  // An exclusion must be in force before the next renewal.
  const bool may_exclude = std::exchange(has_told_symptoms_, !view.symptoms.empty()) || !view.symptoms.empty();
  member_.set_view(std::move(view), /*is_awaited=*/may_exclude);
}

void Heartbeats::drop_lease() {
  ++drops_;
  lease_ = lease::NodeLease();
  publish(lease_.until());
}

void Heartbeats::publish(Instant until) {
  const Instant now = member_.scheduler().now();
  const bool begins = !may_serve(now) && now < until;
  if (begins) lease_since_ns_.store(now.since_start.count(), std::memory_order_relaxed);
  lease_until_ns_.store(until.since_start.count(), std::memory_order_release);
  if (begins) member_.data().notify([](MembershipCallbacks& node) { node.on_lease(); });
}

}  // namespace dht::cluster
