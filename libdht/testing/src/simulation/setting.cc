#include "setting.h"

#include <algorithm>
#include <bit>
#include <initializer_list>

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

milliseconds to_ms(Duration duration) { return std::chrono::duration_cast<milliseconds>(duration); }
double ms(Duration duration) { return std::chrono::duration<double, std::milli>(duration).count(); }

constexpr std::size_t kDuelsPercent = 15;
constexpr std::size_t kMovesPercent = 10;
constexpr std::size_t kMinimumPercent = 20;
constexpr std::size_t kUnsyncedPercent = 5;

FaultSet draw_each(Dice& dice, FaultSet allowed, FaultSet meant, unsigned meant_percent, unsigned others_percent) {
  FaultSet drawn;
  for (const FaultDescription& description : fault_descriptions()) {
    const Fault fault = description.fault;
    if (!allowed.contains(fault)) continue;
    if (dice.percent(meant.contains(fault) ? meant_percent : others_percent)) drawn.insert(fault);
  }
  return drawn;
}

FaultSet set_of(std::initializer_list<Fault> faults) {
  FaultSet set;
  for (const Fault fault : faults)
    set.insert(fault);
  return set;
}

/// Half of the runs have only some of the faults, since many faults often hide the effect of a few.
FaultSet draw_faults(Dice& dice, FaultSet allowed) {
  return dice.percent(50) ? allowed : draw_each(dice, allowed, {}, 50, 50);
}

FaultSet draw_faults_for_duels(Dice& dice, FaultSet allowed) {
  return draw_each(dice, allowed, set_of({Fault::late_grant, Fault::duel, Fault::drift}), 90, 20);
}

FaultSet draw_faults_for_moves(Dice& dice, FaultSet allowed) {
  return draw_each(dice, allowed, set_of({Fault::join, Fault::leave, Fault::slow_storage, Fault::transaction_crash}),
                   95, 15);
}

/// Any other loss of data, or a lower minimum, would excuse the loss of entries.
FaultSet draw_faults_for_minimum(Dice& dice, FaultSet allowed) {
  using enum Fault;
  FaultSet drawn = draw_each(
      dice, allowed, set_of({lost_disk, power_cut, process_crash, restart, pause, two_way_cut, set_copies}), 85, 25);
  for (const Fault fault : {forget, old_directory, forced_recovery, unsynced})
    drawn.erase(fault);
  if (allowed.contains(disk)) drawn.insert(disk);
  return drawn;
}

/// The checks of joins, leaves and old directories assume that a node keeps what it has acknowledged.
FaultSet draw_faults_without_syncs(Dice& dice, FaultSet allowed) {
  using enum Fault;
  FaultSet drawn = draw_each(dice, allowed,
                             set_of({drift, wall_clock, slow_storage, delay, lost_connection, one_way_cut, two_way_cut,
                                     long_cut, small_frames, pause, machine_crash, process_crash, restart,
                                     orderly_restart, zone_outage, slow_disk, transaction_crash}),
                             50, 0);
  for (const Fault fault : {unsynced, disk, power_cut})
    drawn.insert(fault);
  return drawn;
}

/// Decides what the run is about.
void draw_kind(Setting& setting, Dice& dice, FaultSet allowed) {
  const bool may_duel = allowed.contains(Fault::late_grant) || allowed.contains(Fault::duel);
  const std::size_t drawn = dice.below(100);
  setting.duels = may_duel && drawn < kDuelsPercent;
  setting.moves = allowed.contains(Fault::join) && drawn >= kDuelsPercent && drawn < kDuelsPercent + kMovesPercent;
  setting.faults = setting.duels   ? draw_faults_for_duels(dice, allowed)
                   : setting.moves ? draw_faults_for_moves(dice, allowed)
                                   : draw_faults(dice, allowed);
  setting.faults.erase(Fault::unsynced);
  const bool may_skip_syncs =
      allowed.contains(Fault::unsynced) && allowed.contains(Fault::disk) && allowed.contains(Fault::power_cut);
  const bool is_asked_for = !allowed.contains(Fault::join) && !allowed.contains(Fault::lost_disk);
  if ((drawn >= 100 - kUnsyncedPercent || is_asked_for) && may_skip_syncs) {
    setting.faults = draw_faults_without_syncs(dice, allowed);
  } else if (drawn >= 100 - kUnsyncedPercent - kMinimumPercent && allowed.contains(Fault::set_copies)) {
    setting.first_minimum = dice.percent(80) ? 2 : 3;
    setting.faults = draw_faults_for_minimum(dice, allowed);
  }
}

void draw_storage(Setting& setting, Dice& dice) {
  if (!setting.faults.contains(Fault::slow_storage) || dice.percent(setting.moves ? 10 : 50)) {
    setting.faults.erase(Fault::slow_storage);
    return;
  }
  setting.storage_delay_max = dice.any_scale(100us, 25ms);
  setting.storage_delay = setting.storage_delay_max / static_cast<int>(dice.between(std::size_t{1}, std::size_t{20}));
}

/// Nodes have disks in half of the runs that allow it.
void draw_disk(Setting& setting, Dice& dice) {
  setting.durable = setting.faults.contains(Fault::disk) &&
                    (dice.percent(setting.first_minimum > 1 ? 70 : 50) || setting.faults.contains(Fault::unsynced));
  if (!setting.durable) {
    for (const Fault fault :
         {Fault::disk, Fault::power_cut, Fault::orderly_restart, Fault::lost_disk, Fault::old_directory,
          Fault::doubled_directory, Fault::new_address, Fault::forced_recovery, Fault::slow_disk, Fault::hanging_disk})
      setting.faults.erase(fault);
    return;
  }
  setting.sync_delay_max = dice.any_scale(100us, 25ms);
  setting.sync_delay = setting.sync_delay_max / static_cast<int>(dice.between(std::size_t{1}, std::size_t{20}));
}

void draw_network(Setting& setting, Dice& dice) {
  MemoryNetworkOptions& network = setting.network;
  network.latency_max = dice.any_scale(50us, 20ms);
  network.latency_min = dice.percent(50) ? network.latency_max / 2 : network.latency_max / 50;
  network.connect_timeout = network.latency_max * 4 + dice.any_scale(10ms, 1s);
  network.backoff = dice.any_scale(5ms, 100ms);
  network.patience = network.latency_max * 4 + dice.any_scale(20ms, 2s);
}

/// Timers leave room for a few messages one after the other, so that a healthy cluster never runs into a timeout.
void draw_timers(Setting& setting, Dice& dice) {
  const Duration round_trip =
      setting.network.latency_max * 2 + setting.storage_delay_max * 2 + setting.sync_delay_max * 2;
  NodeOptions& node = setting.node;
  node.partitions = dice.percent(50) ? 8 : 16;
  node.lease =
      to_ms(setting.duels ? dice.any_scale(40ms, 160ms) + round_trip * 8 : dice.any_scale(40ms, 1s) + round_trip * 20);
  node.join_step_timeout = to_ms(dice.any_scale(100ms, 3s) + round_trip * 20);
  node.max_moves_per_node = dice.percent(50) ? 2 : 64;
  node.return_patience = to_ms(dice.any_scale(10ms, 10s));
}

void draw_pace(Setting& setting, Dice& dice) {
  setting.duration = setting.moves ? dice.between(2s, 4s) : dice.between(2s, 8s);
  setting.pace = setting.duels   ? *setting.node.lease * static_cast<int>(dice.between(std::size_t{1}, std::size_t{4}))
                 : setting.moves ? dice.any_scale(20ms, 160ms)
                                 : dice.any_scale(20ms, 1s);
  setting.chase_percent = dice.percent(50) ? 0 : static_cast<unsigned>(dice.between(5, 50));
  if (setting.faults.contains(Fault::forget) && dice.percent(30))
    setting.haste_percent = static_cast<unsigned>(dice.between(10, 100));
}

void draw_clients(Setting& setting, Dice& dice) {
  setting.clients = dice.between(2, 6);
  setting.hot_keys = setting.moves ? dice.between(1, 2) : dice.between(1, 4);
  setting.rest = setting.moves ? dice.any_scale(2ms, 8ms) : dice.any_scale(2ms, 60ms);
  setting.deadline = to_ms(dice.any_scale(100ms, 2s) + setting.network.latency_max * 4);
  setting.ballast = dice.percent(setting.moves ? 60 : 20);
}

/// There may be more copies than members.
void draw_replicas(Setting& setting, Dice& dice) {
  const std::size_t drawn = dice.below(100);
  setting.node.replicas = drawn < 20 ? 1 : drawn < 55 ? 2 : kDefaultReplicas;
  if (setting.first_minimum > 1) setting.node.replicas = setting.first_minimum + 1;
}

void scale_up(Setting& setting) {
  NodeOptions& node = setting.node;
  node.partitions = static_cast<std::uint32_t>(std::min<std::size_t>(std::bit_ceil(setting.places), kHashSlots));
  node.lease = std::max(*node.lease, 500ms);
  node.join_step_timeout = std::max(node.join_step_timeout, 5000ms);
  node.max_moves_per_node = 64;
}

/// One fault causes many maps in a large cluster, or with many partitions. If these often caused further faults, the
/// faults would multiply.
void calm_down(Setting& setting) {
  setting.chase_percent = std::min(setting.chase_percent, 2U);
  setting.pace = std::max<Duration>(setting.pace, 200ms);
}

}  // namespace

/// In some runs each node is a zone of its own. In the others the zones have equal or random sizes.
void draw_zones(Setting& setting, Dice& dice) {
  if (dice.percent(25)) return;
  const std::size_t zones = dice.percent(70) ? 3 : dice.between(1, 4);
  const bool take_turns = dice.percent(60);
  for (std::size_t place = 0; place < setting.places; ++place)
    setting.zones.push_back(take_turns ? place % zones : dice.below(zones));
}

void use_default_sizes(Setting& setting) {
  const NodeOptions defaults;
  NodeOptions& node = setting.node;
  setting.has_default_sizes = true;
  node.partitions = default_partition_count(setting.first_members);
  node.lease = milliseconds(ClusterSettings{}.lease_ms);
  node.join_step_timeout = defaults.join_step_timeout;
  node.max_moves_per_node = defaults.max_moves_per_node;
  node.return_patience = defaults.return_patience;
  // The lease is given, so the delays must fit it.
  for (Duration* const delay : {&setting.network.latency_min, &setting.network.latency_max, &setting.storage_delay,
                                &setting.storage_delay_max, &setting.sync_delay, &setting.sync_delay_max})
    *delay = std::min<Duration>(*delay, 5ms);
}

Setting draw_setting(Dice& dice, FaultSet allowed, std::size_t nodes, bool has_default_sizes) {
  Setting setting;
  draw_kind(setting, dice, allowed);
  setting.first_members = setting.duels && dice.percent(90) ? dice.between(3, 5) : dice.between(1, 5);
  if (setting.first_minimum > 1) setting.first_members = dice.between(setting.first_minimum + 1, 5);
  if (setting.faults.contains(Fault::unsynced)) setting.first_members = dice.between(2, 4);
  if (nodes != 0) setting.first_members = nodes;
  if (setting.first_members < setting.first_minimum) setting.first_minimum = 1;
  setting.places = setting.first_members + dice.between(1, 2);
  draw_network(setting, dice);
  draw_storage(setting, dice);
  draw_disk(setting, dice);
  // The rates of any two clocks then differ by less than 10 %, as leases require.
  if (setting.faults.contains(Fault::drift)) setting.drift = 45'000;
  draw_timers(setting, dice);
  draw_pace(setting, dice);
  draw_clients(setting, dice);
  draw_replicas(setting, dice);
  draw_zones(setting, dice);
  // Only a node that serves after its leave can bring entries when it joins again.
  setting.node.refuse_after_leave = dice.percent(setting.moves ? 40 : 75);
  if (setting.is_large()) scale_up(setting);
  if (has_default_sizes) use_default_sizes(setting);
  if (setting.is_large() || has_default_sizes) calm_down(setting);
  // In half of the runs without syncs the patience outlasts all faults, so one surviving holder must save every write.
  if (setting.faults.contains(Fault::unsynced) && dice.percent(50)) setting.node.return_patience = 1min;
  if (!has_default_sizes && !setting.is_large() && dice.percent(30)) setting.node.scrub_interval = 2s;
  return setting;
}

std::string describe(const Setting& setting) {
  std::string zones = setting.zones.empty() ? "" : " in the zones ";
  for (const std::size_t zone : setting.zones)
    zones += std::to_string(zone);
  std::string faults;
  for (const FaultDescription& description : fault_descriptions()) {
    if (setting.faults.contains(description.fault)) faults += fmt::format(" {}", description.name);
  }
  return fmt::format(
      "{} of {} nodes{}, {} partitions, {} copies, {} moves at a time; latency {:.3f} to {:.3f} ms, connecting {:.0f} "
      "ms, patience "
      "{:.0f} ms, back-off {:.0f} ms; storage {:.3f} to {:.3f} ms{}; lease {}, join step {}; {} clients on {} "
      "keys, "
      "rest {:.1f} ms, deadline {}{}; faults for {:.1f} s every {:.0f} ms, {} % chase maps, {} % are given up at "
      "once{}{}:{}",
      setting.first_members, setting.places, zones, *setting.node.partitions, *setting.node.replicas,
      setting.node.max_moves_per_node ? std::to_string(*setting.node.max_moves_per_node) : "the default",
      ms(setting.network.latency_min), ms(setting.network.latency_max), ms(setting.network.connect_timeout),
      ms(setting.network.patience), ms(setting.network.backoff), ms(setting.storage_delay),
      ms(setting.storage_delay_max),
      setting.durable ? fmt::format(", synced in {:.3f} to {:.3f} ms{}", ms(setting.sync_delay),
                                    ms(setting.sync_delay_max), setting.group_commit ? " in batches" : "")
                      : "",
      *setting.node.lease, setting.node.join_step_timeout, setting.clients, setting.hot_keys, ms(setting.rest),
      setting.deadline, setting.ballast ? ", ballast" : "", ms(setting.duration) / 1000, ms(setting.pace),
      setting.chase_percent, setting.haste_percent,
      setting.duels   ? ", duels"
      : setting.moves ? ", moves"
                      : "",
      std::string(setting.has_two_loops ? ", two loops" : "") + (setting.has_tcp_backoff ? ", growing back-off" : "") +
          (setting.node.refuse_after_leave ? "" : ", leavers serve") + (setting.is_upgraded ? ", upgraded" : "") +
          (setting.may_lose_majority ? ", any crash" : "") +
          (setting.first_minimum > 1 ? fmt::format(", a minimum of {} copies", setting.first_minimum) : ""),
      faults.empty() ? " none" : faults);
}

}  // namespace dht::testing::simulation
