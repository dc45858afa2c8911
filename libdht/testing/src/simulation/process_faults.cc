#include "process_faults.h"

#include <algorithm>
#include <set>
#include <vector>

#include "properties/rest.h"

namespace dht::testing::simulation {
namespace {

using namespace std::chrono_literals;

constexpr unsigned kLeaderPercent = 30;
/// The share of crashed processes that a supervisor soon restarts.
constexpr unsigned kSupervisedPercent = 40;
constexpr unsigned kFailedSyncPercent = 30;
/// Of the crashes that may cost the majority, so that the cluster works for a while before.
constexpr unsigned kFatalCrashPercent = 40;

}  // namespace

ProcessFaults::ProcessFaults(World& world, Findings& findings, Lifecycle& lifecycle, const CrashLimits& crash_limits,
                             const Setting& setting, const Trace& trace, std::uint64_t seed)
    : world_(world),
      findings_(findings),
      lifecycle_(lifecycle),
      crash_limits_(crash_limits),
      setting_(setting),
      trace_(trace),
      dice_(seed),
      planned_(world.timeline()) {}

std::optional<std::size_t> ProcessFaults::draw_running() {
  std::vector<std::size_t> candidates = world_.running();
  std::erase_if(candidates, [this](std::size_t place) { return world_.cluster().is_paused(place); });
  if (candidates.empty()) return std::nullopt;
  const auto leader = world_.leader();
  if (leader && !world_.cluster().is_paused(*leader) && dice_.percent(kLeaderPercent)) return leader;
  return dice_.pick(candidates);
}

bool ProcessFaults::admit_crash(std::size_t place) {
  if (keeps_majority(place)) return true;
  if (!setting_.may_lose_majority || !dice_.percent(kFatalCrashPercent)) return false;
  trace_.line("the crash of {} may cost the majority", world_.name(place));
  findings_.record(Cause::lost_majority);
  return true;
}

bool ProcessFaults::keeps_majority(std::size_t place) {
  if (setting_.durable) return true;  // the node comes back with its disk
  if (world_.standing(place) == Standing::alone) return true;
  std::vector<std::size_t> others = world_.active_members();
  std::erase(others, place);
  const ClusterMapPtr map = world_.newest_map();
  if (others.empty() || !map) return false;
  const auto leader = world_.leader();
  const bool leader_leaves = leader && world_.standing(*leader) == Standing::leaving;
  return crash_limits_.bears(world_.timeline().now(), *map, leader_leaves, world_.running_ids(),
                             world_.cluster().node(place).id());
}

bool ProcessFaults::crash(MemoryNetwork::Crash kind) {
  const auto place = draw_running();
  return place && crash(*place, kind);
}

bool ProcessFaults::crash(std::size_t place, MemoryNetwork::Crash kind) {
  if (!admit_crash(place)) return false;
  if (kind == MemoryNetwork::Crash::process && setting_.group_commit && dice_.percent(kFailedSyncPercent)) {
    trace_.line("fault: the next sync of {} fails, which ends its process", world_.name(place));
    world_.cluster().disk(place).fail_next_sync();
  } else if (kind == MemoryNetwork::Crash::process && dice_.percent(30)) {
    trace_.line("fault: {} ends without leaving", world_.name(place));
    lifecycle_.stop(place);
  } else {
    trace_.line("fault: the {} of {} crashes", kind == MemoryNetwork::Crash::process ? "process" : "machine",
                world_.name(place));
    lifecycle_.crash(place, kind);
  }
  if (setting_.faults.contains(Fault::restart) && dice_.percent(kSupervisedPercent)) {
    restart_after(dice_.any_scale(1ms, 500ms), place);
  }
  return true;
}

void ProcessFaults::restart_after(Duration outage, std::size_t place) {
  planned_.after(outage, [this, place] {
    if (!world_.is_running(place)) restart(place);
  });
}

bool ProcessFaults::bring_back(std::optional<std::size_t> place) {
  if (!place) return false;
  restart_after(dice_.any_scale(1ms, 3s), *place);
  return true;
}

void ProcessFaults::restart(std::size_t place) {
  trace_.line("fault: {} starts again", world_.name(place));
  lifecycle_.restart(place);
  if (world_.standing(place) == Standing::member) return;
  const std::vector<std::size_t> members = world_.active_members();
  if (!members.empty() && dice_.percent(50)) lifecycle_.join(place, dice_.pick(members));
}

bool ProcessFaults::restart() {
  const std::vector<std::size_t> gone = world_.all(Standing::gone);
  if (gone.empty()) return false;
  restart(dice_.pick(gone));
  return true;
}

bool ProcessFaults::power_cut() {
  std::vector<std::size_t> victims = world_.running();
  if (dice_.percent(50)) std::erase_if(victims, [this](std::size_t) { return dice_.percent(50); });
  return power_cut_at(victims);
}

bool ProcessFaults::power_cut_with_survivors() {
  std::vector<std::size_t> candidates = world_.running();
  std::vector<NodeStatus> members;
  members.reserve(candidates.size());
  for (const std::size_t place : candidates)
    members.push_back(world_.cluster().node(place).status());
  if (members.empty() || unrest(members)) return false;
  std::vector<std::size_t> victims;
  std::set<NodeId> survivors = world_.running_ids();
  const auto has_survivor = [&](const PartitionRecord& record) {
    return std::ranges::any_of(survivors, [&](NodeId node) { return record.is_held_by(node); });
  };
  while (!candidates.empty()) {
    const std::size_t place = dice_.pick(candidates);
    std::erase(candidates, place);
    survivors.erase(world_.id(place));
    if (std::ranges::all_of(members.front().map->partitions, has_survivor)) {
      victims.push_back(place);
    } else {
      survivors.insert(world_.id(place));
    }
  }
  return power_cut_at(victims);
}

bool ProcessFaults::crash_member(NodeId member) {
  for (const std::size_t place : world_.running()) {
    if (world_.id(place) != member || world_.cluster().is_paused(place) || !admit_crash(place)) continue;
    trace_.line("fault: the process of {} crashes", world_.name(place));
    lifecycle_.crash(place, MemoryNetwork::Crash::process);
    return true;
  }
  return false;
}

bool ProcessFaults::power_cut_at(const std::vector<std::size_t>& victims) {
  if (victims.empty()) return false;
  trace_.line("fault: {} of {} nodes lose power", victims.size(), world_.running().size());
  for (const std::size_t place : victims) {
    lifecycle_.crash(place, MemoryNetwork::Crash::machine);
    restart_after(dice_.any_scale(1ms, 3s), place);
  }
  return true;
}

bool ProcessFaults::restart_in_order() {
  std::vector<std::size_t> members = world_.active_members();
  std::erase_if(members, [this](std::size_t place) { return world_.cluster().is_paused(place); });
  if (!setting_.durable || members.empty()) return false;
  // Several restarts may overlap, as when a whole cluster is shut down.
  const std::size_t count = dice_.percent(30) ? dice_.between(1, members.size()) : 1;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t at = dice_.below(members.size());
    const std::size_t place = members[at];
    members.erase(members.begin() + static_cast<std::ptrdiff_t>(at));
    const Duration downtime = dice_.any_scale(1ms, 3s);
    const Duration wait = i == 0 ? Duration{0} : dice_.any_scale(1ms, 2s);
    planned_.after(wait, [this, place, downtime, incarnation = world_.incarnation(place)] {
      const bool is_free = world_.incarnation(place) == incarnation && world_.standing(place) == Standing::member &&
                           !world_.cluster().is_paused(place);
      if (is_free) lifecycle_.restart_in_order(place, downtime);
    });
  }
  return true;
}

void ProcessFaults::restart_all() {
  for (const std::size_t place : world_.all(Standing::gone))
    restart(place);
}

bool ProcessFaults::move() {
  const auto place = draw_running();
  if (!place || world_.standing(*place) != Standing::member) return false;
  trace_.line("fault: {} moves to another address", world_.name(*place));
  lifecycle_.stop(*place);
  world_.move(*place);
  restart_after(dice_.any_scale(1ms, 3s), *place);
  return true;
}

bool ProcessFaults::pause() {
  const auto place = draw_running();
  if (!place) return false;
  const Duration length = dice_.any_scale(1ms, 5s);
  trace_.line("fault: {} stands still, until {}", world_.name(*place), in_seconds(world_.timeline().now() + length));
  world_.cluster().pause(*place);
  planned_.after(length, [this, place = *place, incarnation = world_.incarnation(*place)] {
    if (world_.incarnation(place) == incarnation) world_.cluster().resume(place);
  });
  return true;
}

bool ProcessFaults::drift() {
  const auto place = draw_running();
  if (!place) return false;
  set_clock_rate(*place, draw_rate());
  return true;
}

std::int64_t ProcessFaults::draw_rate() {
  if (dice_.percent(50)) return dice_.percent(50) ? setting_.drift : -setting_.drift;
  return static_cast<std::int64_t>(dice_.below(static_cast<std::size_t>(2 * setting_.drift) + 1)) - setting_.drift;
}

void ProcessFaults::set_clock_rate(std::size_t place, std::int64_t rate) {
  trace_.line("fault: the clock of {} gains {} millionths", world_.name(place), rate);
  world_.cluster().scheduler(place).set_clock_rate(rate);
}

void ProcessFaults::set_clocks_apart() {
  for (const std::size_t place : world_.running())
    set_clock_rate(place, dice_.percent(50) ? setting_.drift : -setting_.drift);
}

bool ProcessFaults::set_wall_clock() {
  const auto place = draw_running();
  if (!place) return false;
  const Duration offset = dice_.between(-kWallOffsetMax, kWallOffsetMax);
  trace_.line("fault: the wall clock of {} is set {} ms ahead", world_.name(*place), offset / 1ms);
  world_.cluster().scheduler(*place).set_wall_offset(std::chrono::duration_cast<std::chrono::milliseconds>(offset));
  return true;
}

void ProcessFaults::resume_all() {
  planned_.clear();
  for (const std::size_t place : world_.running()) {
    if (world_.cluster().is_paused(place)) world_.cluster().resume(place);
  }
}

}  // namespace dht::testing::simulation
