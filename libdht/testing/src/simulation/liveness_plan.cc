#include "liveness_plan.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "lagging_loops.h"
#include "tcp_backoff.h"

namespace dht::testing::simulation {
namespace {

bool is_disk_fault(FrozenFault fault) {
  using enum FrozenFault;
  return fault == hanging_disk || fault == slow_disk || fault == busy_disk || fault == all_disks_slow;
}

bool ends_process(FrozenFault fault) {
  return fault == FrozenFault::silent_machine || fault == FrozenFault::hanging_name;
}

/// A mixed cluster has at least two disks, so that a slow one can be compared with another.
void draw_disks(LivenessPlan& plan, Dice& dice) {
  Setting& setting = plan.setting;
  setting.durable = dice.percent(60) || is_disk_fault(plan.fault);
  const bool is_mixed = dice.percent(30) && plan.fault != FrozenFault::all_disks_slow;
  const std::size_t without = !setting.durable ? setting.places : is_mixed ? dice.between(1, setting.places - 2) : 0;
  while (plan.in_memory.size() < without)
    plan.in_memory.insert(dice.below(setting.places));
}

void draw_sizes(Setting& setting, Dice& dice) {
  using std::chrono::milliseconds;
  NodeOptions& node = setting.node;
  node.partitions = dice.percent(70) ? 8 : 16;
  node.lease = std::chrono::duration_cast<milliseconds>(dice.any_scale(milliseconds(250), milliseconds(1000)));
  node.join_step_timeout = *node.lease * 10;
  node.max_moves_per_node = dice.percent(50) ? 2 : 64;
  node.return_patience = *node.lease * static_cast<int>(dice.between(1, 8));
}

/// A lease lasts at least 40 round trips. The timeouts of the network relate to the lease about as those of TCP do.
void draw_delays(Setting& setting, Dice& dice) {
  const Duration lease = *setting.node.lease;
  MemoryNetworkOptions& network = setting.network;
  network.latency_max = dice.any_scale(lease / 5000, lease / 160);
  network.latency_min = network.latency_max / (dice.percent(50) ? 2 : 50);
  network.connect_timeout = lease;
  network.backoff = lease / 20;
  network.patience = dice.between(lease * 2, lease * 8);
  if (setting.durable) setting.sync_delay_max = dice.any_scale(lease / 5000, lease / 160);
  setting.sync_delay = setting.sync_delay_max / 4;
  if (dice.percent(30)) setting.drift = 45'000;
}

void draw_copies_and_crash(LivenessPlan& plan, Dice& dice) {
  const std::size_t drawn = dice.below(100);
  const bool would_lose_data = ends_process(plan.fault) && !plan.in_memory.empty();
  plan.setting.node.replicas = drawn < 10 && !would_lose_data ? 1 : drawn < 50 ? 2 : kDefaultReplicas;
  if (drawn >= 85) plan.setting.first_minimum = 2;
  const bool has_sick_member = plan.fault != FrozenFault::none && plan.fault != FrozenFault::all_disks_slow;
  if (plan.setting.node.replicas == 1U || !has_sick_member || plan.fault == FrozenFault::dead_loop || dice.percent(60))
    return;
  plan.crash = dice.percent(50) && !ends_process(plan.fault) ? LaterCrash::sick_member : LaterCrash::other_member;
  if (plan.crash != LaterCrash::other_member) return;
  // Two members are absent then, and only a minimum of 1 promises service without a new copy.
  plan.setting.first_minimum = 1;
  plan.setting.node.min_copies = 1;
}

}  // namespace

LivenessPlan draw_liveness_plan(Dice& dice, const SimulationOptions& options, bool has_default_sizes) {
  LivenessPlan plan;
  Setting& setting = plan.setting;
  setting.is_liveness = true;
  setting.has_tcp_backoff = draws_tcp_backoff(options.seed);
  const auto any_fault = static_cast<FrozenFault>(dice.below(static_cast<std::size_t>(FrozenFault::dead_loop)));
  Dice loop_dice = LaggingLoops::dice_of(options.seed);
  setting.has_two_loops = loop_dice.percent(LaggingLoops::kPercent) || options.frozen_fault == FrozenFault::dead_loop;
  const bool has_dead_loop = setting.has_two_loops && loop_dice.percent(20);
  plan.fault = options.frozen_fault.value_or(has_dead_loop ? FrozenFault::dead_loop : any_fault);
  const std::size_t fewest = plan.fault == FrozenFault::member_cut ? 4 : 3;
  setting.places = options.nodes != 0 ? std::max(options.nodes, fewest) : dice.between(fewest, 5);
  setting.first_members = setting.places;
  draw_disks(plan, dice);
  draw_sizes(setting, dice);
  if (has_default_sizes) use_default_sizes(setting);
  draw_delays(setting, dice);
  draw_copies_and_crash(plan, dice);
  draw_zones(setting, dice);
  plan.has_busy_past = setting.durable && ends_process(plan.fault) && dice.percent(50);
  return plan;
}

std::string describe(const LivenessPlan& plan) {
  const Setting& setting = plan.setting;
  const auto seconds = [](Duration duration) { return std::chrono::duration<double>(duration).count(); };
  std::string nodes;
  for (std::size_t place = 0; place < setting.places; ++place) {
    nodes += fmt::format("node{} {} in zone {}, ", place, plan.in_memory.contains(place) ? "in memory" : "on disk",
                         setting.zone_of(place));
  }
  const auto& moves = setting.node.max_moves_per_node;
  return fmt::format(
      "liveness run with {}: {}{} partitions, {} copies, {} moves at a time; lease {:.3f} s, return patience {:.3f} s; "
      "latency up to {:.6f} s, sync up to {:.6f} s, a blocked connection breaks after {:.3f} s; drift {} ppm{}{}",
      to_string(plan.fault), nodes, *setting.node.partitions, *setting.node.replicas,
      moves ? std::to_string(*moves) : "the default", seconds(plan.lease()), seconds(setting.node.return_patience),
      seconds(setting.network.latency_max), seconds(setting.sync_delay_max), seconds(setting.network.patience),
      setting.drift, setting.has_two_loops ? "; two loops" : "", setting.has_tcp_backoff ? "; growing back-off" : "");
}

}  // namespace dht::testing::simulation
