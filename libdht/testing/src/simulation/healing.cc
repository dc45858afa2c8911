#include "healing.h"

#include <algorithm>
#include <utility>

#include <dht/zones.h>

#include "properties/copies.h"
#include "properties/ends.h"
#include "properties/rest.h"

namespace dht::testing::simulation {
namespace {

using namespace std::chrono_literals;

constexpr Duration kGlance = 25ms;
/// An operator acts once in this number of glances.
constexpr int kGlancesPerAttempt = 8;
/// `patience` counts, and `use_every_key` uses, at most this many places, so that runs of large clusters stay short.
constexpr std::size_t kMostPlacesCounted = 8;
constexpr unsigned kWaitPercent = 40;
constexpr std::size_t kMostKeysWrittenIfLarge = 4;
/// How long a read waits for a change that does not come.
constexpr std::chrono::milliseconds kWait = 10ms;
/// How long an entry whose time is over may stay at rest.
constexpr Duration kEndsLate = 2s;
/// The most by which the wall clocks of two members differ.
constexpr Duration kWallClocksApart = 2 * kWallOffsetMax;

}  // namespace

Healing::Healing(OperationRecorder& recorder, Workload& workload, Lifecycle& lifecycle, Operator& an_operator,
                 const StorageWatch& storage_watch, const Setting& setting, const Trace& trace, std::uint64_t seed)
    : recorder_(recorder),
      world_(recorder.world()),
      workload_(workload),
      lifecycle_(lifecycle),
      operator_(an_operator),
      storage_watch_(storage_watch),
      setting_(setting),
      trace_(trace),
      dice_(seed) {}

bool Healing::run() {
  workload_.slow_down();
  // An attempt to connect that began during a cut hangs until its timeout, so a member may be excluded just after a
  // repair (leader/health/exclusions.h). Answers are judged during this wait, but not availability. The scenario "a
  // cut that is repaired at any moment" in gray_failure_test.cc checks that.
  if (!run_until([] { return false; }, setting_.network.connect_timeout + *setting_.node.lease)) return false;
  const bool is_at_rest = come_to_rest();
  if (!recorder_.findings().empty()) return false;
  end_clients();
  if (!is_at_rest) return false;
  // Idle time is expensive, so only some runs wait.
  if (dice_.percent(kWaitPercent)) await_ends();
  // A member that was stepping aside may have come back meanwhile.
  if (!recorder_.findings().empty() || !come_to_rest()) return false;
  end_clients();
  if (!recorder_.findings().empty()) return false;
  workload_.finish_transactions();
  use_every_key();
  if (recorder_.findings().empty())
    workload_.check_at_rest(world_.cluster().table(dice_.pick(world_.all(Standing::member))));
  workload_.transactions().await_end(storage_watch_);
  // The erase of an entry that has just ended may be on its way to a backup.
  const Duration on_its_way = (setting_.network.latency_max + setting_.storage_delay_max) * 4;
  if (recorder_.findings().empty() &&
      run_until([this] { return !difference_of_copies(world_, storage_watch_); }, on_its_way))
    recorder_.findings().add("equal copies", difference_of_copies(world_, storage_watch_));
  return recorder_.findings().empty();
}

bool Healing::lose_zone() {
  std::set<std::size_t> zones;
  for (const std::size_t place : world_.all(Standing::member))
    zones.insert(setting_.zone_of(place));
  const ClusterMap before = *world_.newest_map();
  if (zones.size() < 3 || before.replicas() < 2 || zones.size() <= before.copies.wanted_minimum) return false;
  // Wait for the last effects of earlier faults, such as a lease that ends.
  const ClusterMapPtr at_rest = world_.newest_map();
  for (const std::string& key : workload_.home_keys())
    use(dice_.pick(world_.running()), key, {.kind = Operation::Kind::put, .value = "before the loss"},
        /*may_repeat=*/world_.has_ended_a_process());
  if (!run_until([] { return false; }, *setting_.node.lease * 2)) return false;
  if (restlessness() || *world_.newest_map() != *at_rest) return false;

  lifecycle_.cancel_plans();
  if (dice_.percent(50) && !lose_voter()) return false;
  const std::optional<std::size_t> leader = dice_.percent(50) ? world_.leader() : std::nullopt;
  const std::size_t zone = setting_.zone_of(leader ? *leader : dice_.pick(world_.running()));
  trace_.line("fault: zone {} is lost for good", zone);
  for (const std::size_t place : world_.running()) {
    if (setting_.zone_of(place) == zone) lifecycle_.crash(place, MemoryNetwork::Crash::machine);
  }
  const Instant limit = world_.timeline().now() + patience();
  auto missing = lack_of_service(members());
  while (missing && world_.timeline().now() < limit && run_until([] { return false; }, glance()))
    missing = lack_of_service(members());
  if (missing) stall("after the loss of a zone " + *missing);
  for (const std::string& key : workload_.home_keys()) {
    if (!recorder_.findings().empty()) break;
    use(dice_.pick(world_.running()), key, {.kind = Operation::Kind::get});
    use(dice_.pick(world_.running()), key, {.kind = Operation::Kind::put, .value = "after the loss"},
        /*may_repeat=*/true);
  }
  return true;
}

bool Healing::lose_voter() {
  const std::vector<std::size_t> running = world_.running();
  std::vector<std::size_t> voters = running;
  std::erase_if(voters, [&](std::size_t place) {
    const auto zone_of = [this](std::size_t other) { return setting_.zone_of(other); };
    return !world_.newest_map()->is_voter(world_.cluster().node(place).id()) ||
           std::ranges::count(running, zone_of(place), zone_of) == 1;
  });
  if (voters.empty()) return true;
  const std::size_t place = dice_.pick(voters);
  const NodeId lost = world_.cluster().node(place).id();
  trace_.line("fault: voter {} is lost for good", world_.name(place));
  lifecycle_.crash(place, MemoryNetwork::Crash::machine);
  const auto is_safe_again = [&] {
    const ClusterMapPtr map = world_.newest_map();
    const NodeRecord* record = map->find(lost);
    return (record == nullptr || record->state == NodeState::down) && report_zones(*map).survives_loss;
  };
  const Instant limit = world_.timeline().now() + patience() + setting_.node.return_patience;
  while (!is_safe_again()) {
    if (world_.timeline().now() >= limit)
      stall("a voter is lost, and the cluster would not survive the loss of a zone");
    if (!run_until([] { return false; }, glance())) return false;
  }
  return true;
}

Duration Healing::glance() const { return setting_.is_large() || setting_.has_default_sizes ? kGlance * 8 : kGlance; }

/// A fixed time, and for each place the time until its silence is noticed and the time for the steps of a join.
/// A member that was excluded again and again stays out for up to 64 leases.
Duration Healing::patience() const {
  const Duration each = *setting_.node.lease * 6 + setting_.node.join_step_timeout * 6;
  return 20s + *setting_.node.lease * 64 + each * static_cast<int>(std::min(world_.size(), kMostPlacesCounted));
}

bool Healing::run_until(Function<bool()> predicate, Duration limit) {
  world_.cluster().run_until([&] { return !recorder_.findings().empty() || predicate(); }, limit);
  return recorder_.findings().empty();
}

void Healing::stall(std::string reason) {
  recorder_.findings().add({Ending::stall, "progress", std::move(reason), {}});
}

/// Returns false without a finding if the last member has left for good, or has crashed in memory.
bool Healing::come_to_rest() {
  const Instant limit = world_.timeline().now() + patience();
  std::optional<Finding> missing;
  for (int glances = 0; world_.timeline().now() < limit; ++glances) {
    if (lifecycle_.has_home_ended()) return false;
    if (!setting_.durable && !world_.newest_map()) {
      trace_.line("no member is left");
      recorder_.findings().excuse(Excuse::no_progress);
      return false;
    }
    if (!world_.newest_map() && !lifecycle_.awaits_orderly_end()) restart_ended();
    missing = restlessness();
    if (!missing) break;
    if (glances % kGlancesPerAttempt == 0) {
      operator_.guide_lost();
      operator_.recover_if_lost();
      operator_.give_up_dead();
      operator_.fit_minimum();
      bring_home();
    }
    if (!run_until([] { return false; }, glance())) return false;
  }
  if (missing) {
    recorder_.findings().add(std::move(*missing));
    return false;
  }
  trace_.line("the cluster is at rest");
  return true;
}

std::optional<Finding> Healing::restlessness() {
  for (const std::size_t place : world_.running()) {
    const Standing standing = world_.standing(place);
    if (standing == Standing::member) continue;
    const char* const what = standing == Standing::alone     ? "could not join"
                             : standing == Standing::joining ? "is still joining"
                                                             : "is still leaving";
    return Finding{Ending::stall, "progress", fmt::format("{} {}", world_.name(place), what), {}};
  }
  if (lifecycle_.awaits_orderly_end())
    return Finding{Ending::stall, "progress", "a member is still stepping aside", {}};
  const std::vector<NodeStatus> members = this->members();
  if (auto reason = unrest(members)) return Finding{Ending::stall, "progress", std::move(*reason), {}};
  // A minimum of 1 excuses losses, so it must not stay without a reason.
  const ClusterMap& map = *members.front().map;
  const bool has_three_copies = members.size() >= 3 && map.replicas() >= 3;
  if (map.copies.is_automatic && map.copies.minimum == 1 && has_three_copies &&
      !setting_.faults.contains(Fault::unsynced))
    return Finding{Ending::stall, "automatic minimum", "three members have all copies, but the minimum is 1", {}};
  if (auto reason = zone_violation(map)) return Finding{Ending::stall, "zones apart", std::move(*reason), {}};
  if (auto reason = unevenness(members)) return Finding{Ending::stall, "even spread", std::move(*reason), {}};
  return std::nullopt;
}

void Healing::restart_ended() {
  for (const std::size_t place : world_.all(Standing::gone))
    lifecycle_.restart(place);
}

void Healing::bring_home() {
  const std::vector<std::size_t> hosts = world_.active_members();
  for (const std::size_t place : world_.all(Standing::alone)) {
    if (!hosts.empty()) lifecycle_.join(place, dice_.pick(hosts));
  }
}

std::vector<NodeStatus> Healing::members() {
  std::vector<NodeStatus> statuses;
  for (const std::size_t place : world_.all(Standing::member))
    statuses.push_back(world_.cluster().node(place).status());
  return statuses;
}

void Healing::end_clients() {
  workload_.stop();
  if (!run_until([this] { return workload_.is_idle(); }, setting_.deadline * 2 + 1min)) return;
  if (!workload_.is_idle())
    recorder_.findings().add({Ending::stall, "answered once", *recorder_.answers().unanswered(), {}});
}

void Healing::await_ends() {
  // The clock of a member is at most a twentieth slow. A grace lasts for two leases.
  Duration patience = kLongestTtl + kLongestTtl / 20 + *setting_.node.lease * 2 + kEndsLate;
  patience += setting_.node.join_step_timeout;  // a joining node's entries end later by the time of one call
  if (lifecycle_.has_lost_time() && recorder_.findings().has(Cause::wrong_wall_clock)) {
    recorder_.findings().excuse(Excuse::shifted_expiry);
    patience += kWallClocksApart;
  }
  const Instant limit = world_.timeline().now() + patience;
  auto left = entry_that_ends(world_, storage_watch_);
  while (left && world_.timeline().now() < limit && run_until([] { return false; }, kGlance * 4))
    left = entry_that_ends(world_, storage_watch_);
  if (left) recorder_.findings().add({Ending::stall, "ended entries go", std::move(*left), {}});
}

void Healing::use_every_key() {
  std::vector<std::size_t> places = world_.all(Standing::member);
  while (places.size() > kMostPlacesCounted)
    places.erase(places.begin() + static_cast<std::ptrdiff_t>(dice_.below(places.size())));
  std::size_t used_keys = 0;
  for (const std::string& key : workload_.home_keys()) {
    // A virtual second of a large cluster takes several real seconds, so most keys get one read and no write.
    if (setting_.is_large() && ++used_keys > kMostKeysWrittenIfLarge) {
      use(dice_.pick(places), key, {.kind = Operation::Kind::get});
      continue;
    }
    for (const std::size_t place : places) {
      use(place, key, {.kind = Operation::Kind::get});
      use(place, key, {.kind = Operation::Kind::put, .value = fmt::format("last/{}", place)});
    }
    use(dice_.pick(places), key, {.kind = Operation::Kind::erase});
    use(dice_.pick(places), key, {.kind = Operation::Kind::get});
    if (dice_.percent(kWaitPercent)) use(dice_.pick(places), key, {.kind = Operation::Kind::get, .changed_from = 0});
    if (!recorder_.findings().empty()) return;
  }
}

void Healing::use(std::size_t place, const std::string& key, Operation operation, bool may_repeat) {
  // The node may stand alone by now: a leave that has failed at the node may reach the leader later.
  if (world_.standing(place) != Standing::member) return;
  operation.by = fmt::format("the last client on {}", world_.name(place));
  const Operation::Outcome expected = operation.changed_from ? Operation::Outcome::unchanged : Operation::Outcome::done;
  Question question{.place = place,
                    .key = key,
                    .operation = std::move(operation),
                    .deadline = expected == Operation::Outcome::unchanged ? kWait : 5s};
  // A lease may still lapse because of the last fault. The deadline of a waiting read is too short for that, so the
  // read is repeated for as long as other operations may take.
  const Instant give_up_at = world_.timeline().now() + 5s;
  for (bool must_ask = true; std::exchange(must_ask, false) && world_.standing(place) == Standing::member;) {
    bool is_done = false;
    recorder_.ask(question, [&](const Operation& answered) {
      is_done = true;
      must_ask = answered.changed_from && answered.outcome == Operation::Outcome::not_applied &&
                 world_.timeline().now() < give_up_at;
      if (answered.outcome == Operation::Outcome::unknown) must_ask = std::exchange(may_repeat, false);
      // A Client's write with an unknown outcome may still arrive, and end the wait. The history judges that answer.
      const bool is_served = answered.outcome == expected || answered.outcome == Operation::Outcome::done;
      if (!is_served && !must_ask) stall(fmt::format("at rest, and yet for {}: {}", key, to_string(answered)));
    });
    run_until([&] { return is_done; }, 1min);
    world_.cluster().run_for(1us);  // so that one operation ends before the next begins
    if (!is_done) stall(fmt::format("at rest, and yet an operation on {} was never answered", key));
    // All written values of a history must differ.
    if (question.operation.kind == Operation::Kind::put) question.operation.value += " again";
  }
}

}  // namespace dht::testing::simulation
