#include "fault_schedule.h"

#include <algorithm>

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kWeightMax = 4;
constexpr int kAttempts = 4;
constexpr unsigned kCutWhileJoiningPercent = 15;
constexpr unsigned kTrapWhileMovingPercent = 5;
constexpr unsigned kStrikeShortPercent = 40;
/// In a run about the minimum few disks may be lost, so most of these losses wait for a short partition.
constexpr unsigned kAimlessLossPercent = 10;
constexpr unsigned kSurvivorsPercent = 85;
/// The weight of lease faults in a run about leases.
constexpr std::size_t kDuelWeight = 8;

}  // namespace

FaultSchedule::FaultSchedule(World& world, Findings& findings, Lifecycle& lifecycle, Operator& an_operator,
                             const CrashLimits& crash_limits, const Setting& setting, const Trace& trace,
                             std::uint64_t seed)
    : world_(world),
      findings_(findings),
      lifecycle_(lifecycle),
      operator_(an_operator),
      setting_(setting),
      trace_(trace),
      dice_(seed),
      planned_(world.timeline()),
      network_(world, setting, trace, dice_.roll()),
      processes_(world, findings, lifecycle, crash_limits, setting, trace, dice_.roll()),
      leases_(world, setting, trace, dice_.roll()),
      disks_(world, findings, lifecycle, *setting.node.lease, trace, dice_.roll()),
      disk_delays_(world, setting, trace, dice_.roll()),
      trap_(world.cluster(), trace, dice_.roll()) {
  for (const FaultDescription& description : fault_descriptions()) {
    const bool is_setting = description.fault == Fault::slow_storage || description.fault == Fault::disk ||
                            description.fault == Fault::forced_recovery || description.fault == Fault::lost_zone ||
                            description.fault == Fault::unsynced;
    if (!setting.faults.contains(description.fault) || is_setting) continue;
    const bool is_meant = description.fault == Fault::late_grant || description.fault == Fault::duel;
    const std::size_t weight = setting.duels && is_meant ? kDuelWeight : dice_.between(1, kWeightMax);
    urn_.insert(urn_.end(), weight, description.fault);
  }
  if (setting.storage_delay > Duration{0}) ++counts_[Fault::slow_storage];
  if (setting.durable) ++counts_[Fault::disk];
}

void FaultSchedule::start() {
  running_ = !urn_.empty();
  if (!running_) return;
  if (setting_.duels) processes_.set_clocks_apart();
  strike_later();
}

void FaultSchedule::heal() {
  running_ = false;
  planned_.clear();
  trap_.disarm();
  leases_.end();
  disks_.end_duplicate();
  disk_delays_.heal();
  network_.heal();
  processes_.resume_all();
  if (setting_.durable) processes_.restart_all();
  trace_.line("everything is healed");
}

void FaultSchedule::give_up_soon() {
  planned_.after(dice_.between(Duration{0}, setting_.network.latency_max * 3), [this] {
    if (operator_.give_up_any()) ++counts_[Fault::forget];
  });
}

void FaultSchedule::on_new_map() {
  if (!running_) return;
  if (dice_.percent(setting_.haste_percent)) give_up_soon();
  if (setting_.first_minimum > 1 && dice_.percent(kStrikeShortPercent)) strike_short_partition();
  const bool may_cut = setting_.faults.contains(Fault::two_way_cut);
  if (may_cut && dice_.percent(kCutWhileJoiningPercent) && network_.cut_off_joiner()) ++counts_[Fault::two_way_cut];
  // Large clusters have so many maps that these crashes would multiply.
  const bool may_trap =
      setting_.faults.contains(Fault::transaction_crash) && !setting_.is_large() && !setting_.has_default_sizes;
  if (may_trap && dice_.percent(kTrapWhileMovingPercent)) set_trap();
  if (!dice_.percent(setting_.chase_percent)) return;
  planned_.after(dice_.between(Duration{0}, setting_.network.latency_max * 3), [this] { strike(); });
}

/// Without a burst of its own the trap meets a later one, perhaps that of an export.
void FaultSchedule::set_trap() {
  trap_.arm();
  if (dice_.percent(70)) on_trap_();
}

void FaultSchedule::see(const Address& from, const Address& to, Lane lane, Frame frame) {
  const std::optional<std::size_t> victim = trap_.see(from, to, lane, frame);
  if (!victim) return;
  const Duration delay = dice_.percent(50) ? Duration{0} : dice_.between(Duration{0}, setting_.network.latency_max);
  planned_.after(delay, [this, place = *victim] {
    if (!world_.is_running(place) || world_.cluster().is_paused(place)) return;
    if (processes_.crash(place, dice_.percent(70) ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine))
      ++counts_[Fault::transaction_crash];
  });
}

void FaultSchedule::strike_later() {
  planned_.after(dice_.between(Duration{1}, setting_.pace * 2), [this] {
    strike();
    strike_later();
  });
}

void FaultSchedule::strike() {
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const Fault fault = dice_.pick(urn_);
    if (!inject(fault)) continue;
    if (fault != Fault::transaction_crash) ++counts_[fault];  // that one counts when its step comes
    return;
  }
}

bool FaultSchedule::inject(Fault fault) {
  switch (fault) {
    case Fault::delay:
      return network_.delay();
    case Fault::lost_connection:
      return network_.lose_connections();
    case Fault::one_way_cut:
      return network_.cut(true);
    case Fault::two_way_cut:
      return network_.cut(false);
    case Fault::slow_storage:
    case Fault::disk:
    case Fault::forced_recovery:
    case Fault::lost_zone:
    case Fault::unsynced:
      return false;  // these are settings of the run, or come at its end
    case Fault::transaction_crash:
      set_trap();
      return true;
    case Fault::drift:
      return processes_.drift();
    case Fault::wall_clock:
      findings_.record(Cause::wrong_wall_clock);
      return processes_.set_wall_clock();
    case Fault::pause:
      return processes_.pause();
    case Fault::process_crash:
      return processes_.crash(MemoryNetwork::Crash::process);
    case Fault::machine_crash:
      return processes_.crash(MemoryNetwork::Crash::machine);
    case Fault::restart:
      return processes_.restart();
    case Fault::join:
      return join();
    case Fault::leave:
      return leave();
    case Fault::forget:
      return operator_.give_up_any();
    case Fault::power_cut:
      if (!setting_.faults.contains(Fault::unsynced)) return processes_.power_cut();
      if (!(dice_.percent(kSurvivorsPercent) ? processes_.power_cut_with_survivors() : processes_.power_cut()))
        return false;
      ++counts_[Fault::unsynced];
      return true;
    case Fault::orderly_restart:
      return processes_.restart_in_order();
    case Fault::lost_disk:
      return lose_disk(std::nullopt);
    case Fault::set_copies:
      return operator_.change_copies(setting_.first_minimum);
    case Fault::old_directory:
      return put_back_directory();
    case Fault::doubled_directory:
      return disks_.double_directory();
    case Fault::new_address:
      return processes_.move();
    case Fault::late_grant:
      return leases_.late_grant();
    case Fault::zone_outage:
      return zone_outage();
    case Fault::duel:
      return leases_.duel();
    case Fault::slow_disk:
      return disk_delays_.slow_down();
    case Fault::hanging_disk:
      return disk_delays_.hang();
    case Fault::small_frames:
      return network_.limit_frames();
    case Fault::long_cut:
      return network_.cut_for_long();
  }
  return false;
}

bool FaultSchedule::lose_disk(std::optional<NodeId> member) {
  const bool is_limited = setting_.first_minimum > 1;
  if (is_limited &&
      (counts_[Fault::lost_disk] + 1 >= setting_.first_minimum || (!member && !dice_.percent(kAimlessLossPercent))))
    return false;
  return processes_.bring_back(disks_.lose_disk(member));
}

bool FaultSchedule::put_back_directory() {
  if (processes_.bring_back(disks_.put_back_directory())) return true;
  if (!disks_.take_recent_snapshot()) return false;
  const Duration lease = *setting_.node.lease;
  planned_.after(dice_.between(lease / 50, lease / 3), [this] {
    if (processes_.bring_back(disks_.put_back_recent_snapshot())) ++counts_[Fault::old_directory];
  });
  return false;
}

void FaultSchedule::strike_short_partition() {
  const ClusterMapPtr map = world_.newest_map();
  if (!map) return;
  const auto found =
      std::ranges::find_if(map->partitions, [&](const PartitionRecord& record) { return map->is_short(record); });
  if (found == map->partitions.end()) return;
  planned_.after(dice_.any_scale(setting_.network.latency_max, *setting_.node.lease), [this, primary = found->primary] {
    if (setting_.faults.contains(Fault::lost_disk) && lose_disk(primary)) ++counts_[Fault::lost_disk];
    if (!setting_.durable && setting_.faults.contains(Fault::process_crash) && processes_.crash_member(primary))
      ++counts_[Fault::process_crash];
  });
}

bool FaultSchedule::zone_outage() {
  const std::size_t zone = setting_.zone_of(dice_.below(world_.size()));
  std::vector<std::size_t> inside;
  std::vector<std::size_t> outside;
  for (const std::size_t place : world_.running())
    (setting_.zone_of(place) == zone ? inside : outside).push_back(place);
  if (inside.empty() || outside.empty()) return false;
  trace_.line("fault: zone {} fails", zone);
  return setting_.durable && dice_.percent(50) ? processes_.power_cut_at(inside)
                                               : network_.cut_between(inside, outside);
}

bool FaultSchedule::join() {
  const std::vector<std::size_t> members = world_.active_members();
  std::vector<std::size_t> alone = world_.all(Standing::alone);
  if (members.empty()) return false;
  if (alone.empty() && world_.size() < setting_.places) alone.push_back(lifecycle_.add());
  if (alone.empty()) return false;
  const std::size_t place = dice_.pick(alone);
  trace_.line("fault: {} is going to join", world_.name(place));
  lifecycle_.join(place, dice_.pick(members));
  return true;
}

bool FaultSchedule::leave() {
  const std::vector<std::size_t> members = world_.active_members();
  if (members.size() < 2) return false;
  const std::size_t place = dice_.pick(members);
  trace_.line("fault: {} is going to leave", world_.name(place));
  // A node that leaves for good lets nobody join it any more, so it must not be the last member.
  lifecycle_.leave(place, members.size() > 2 && dice_.percent(30));
  return true;
}

}  // namespace dht::testing::simulation
