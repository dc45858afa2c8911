#include "room_plan.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

void draw_room_timers(Setting& setting, Dice& dice) {
  const std::chrono::milliseconds lease(dice.between(500, 1000));
  setting.node.lease = lease;
  setting.node.return_patience = lease * static_cast<int>(dice.between(1, 8));
  const auto draw_delay = [&] { return dice.any_scale(Duration(lease) / 2000, Duration(lease) / 160); };
  setting.network.latency_max = draw_delay();
  setting.network.latency_min = setting.network.latency_max / (dice.percent(50) ? 2 : 50);
  if (setting.durable) setting.sync_delay_max = draw_delay();
  if (dice.percent(30)) setting.storage_delay_max = draw_delay();
}

/// The disks of the first members get their size when the entries are there.
void draw_stores(RoomPlan& plan, Dice& dice) {
  using enum FiniteStore::Kind;
  const Setting& setting = plan.setting;
  const std::size_t entries = (plan.spread_entries + plan.large_entries) * *setting.node.replicas;
  const std::uint64_t usual_bytes = entries * plan.value_bytes / setting.first_members * 125 / plan.fill_percent;
  const bool is_mixed = dice.percent(15);
  const bool has_opaque_disks = dice.percent(25);
  const bool has_unequal_sizes = dice.percent(50);
  const bool has_weights = dice.percent(50);
  const bool has_exact_costs = dice.percent(40);
  for (std::size_t place = 0; place < setting.places + *setting.node.replicas; ++place) {
    FiniteStore& store = plan.stores.emplace_back();
    if (setting.durable && !(is_mixed && dice.percent(40)))
      store.kind = has_opaque_disks && dice.percent(50) ? opaque_disk : disk;
    store.reserve_bytes = 48 * plan.value_bytes;
    if (!has_exact_costs) store.cost_percent = dice.between(store.is_disk() ? 60 : 100, 130);
    const std::size_t quarters = has_unequal_sizes ? dice.between(1, 8) : 4;
    plan.weights.push_back(has_weights ? static_cast<std::uint32_t>(quarters) : kDefaultWeight);
    if (plan.has_limits && place < setting.places && (!store.is_disk() || place >= setting.first_members))
      store.limit_bytes = std::max(usual_bytes * quarters / 4, plan.least_limit_bytes());
  }
}

}  // namespace

RoomPlan draw_room_plan(Dice& dice, std::size_t nodes) {
  RoomPlan plan;
  plan.value_bytes = dice.between(2000, 8000);
  plan.spread_entries = dice.between(60, 120);
  plan.large_entries = dice.between(20, 90);
  plan.fill_percent = dice.between(55, 95);
  plan.break_percent = dice.percent(50) ? 0 : static_cast<unsigned>(dice.between(2, 15));

  Setting& setting = plan.setting;
  setting.is_liveness = setting.has_tcp_backoff = true;
  setting.first_members = nodes != 0 ? std::max<std::size_t>(nodes, 3) : dice.between(3, 5);
  setting.places = setting.first_members + 1;
  setting.durable = dice.percent(60);
  setting.group_commit = setting.durable && dice.percent(50);
  if (setting.durable) plan.value_bytes *= 3;  // chunks are larger on disks
  NodeOptions& node = setting.node;
  node.partitions = dice.percent(70) ? 8 : 16;
  const std::size_t drawn = dice.below(100);
  node.replicas = drawn < 10 ? 1 : drawn < 55 ? 2 : kDefaultReplicas;
  if (drawn >= 85) setting.first_minimum = 2;
  node.max_moves_per_node = dice.percent(50) ? 2 : 64;
  node.max_value_bytes = plan.value_bytes + 100;
  // Slow copies last long enough to meet faults and writes.
  if (dice.percent(40)) node.move_bytes_per_s = plan.value_bytes * dice.between(40, 200);
  draw_room_timers(setting, dice);
  draw_zones(setting, dice);
  draw_stores(plan, dice);
  return plan;
}

RoomPlan draw_skew_plan(Dice& dice, std::size_t nodes) {
  RoomPlan plan = draw_room_plan(dice, nodes != 0 ? nodes : dice.between(4, 7));
  plan.tags = dice.between(8, 30);
  plan.spread_entries = dice.between(20, 60);
  plan.large_entries = dice.between(100, 200);
  plan.has_limits = dice.percent(60);
  NodeOptions& node = plan.setting.node;
  node.partitions = dice.percent(70) ? 32 : 64;
  // The run lasts for many minutes, and most of its work are heartbeats.
  *node.lease *= 4;
  node.return_patience *= 4;
  // Only a full member gives copies away for less than 4 MiB.
  if (!plan.has_limits) plan.value_bytes = dice.between(100'000, 200'000);
  node.max_value_bytes = plan.value_bytes + 100;
  if (node.move_bytes_per_s != 0) node.move_bytes_per_s = plan.value_bytes * dice.between(40, 200);
  plan.stores.clear();
  plan.weights.clear();
  draw_stores(plan, dice);
  return plan;
}

std::string describe(const RoomPlan& plan) {
  const Setting& setting = plan.setting;
  std::string text = fmt::format(
      "room run: {} members, {} partitions, {} copies, at least {}; {} entries of {} bytes, and {} with {}; "
      "lease {} ms, return patience {} ms; {} % of the chunks break their connection{}{}",
      setting.first_members, *setting.node.partitions, *setting.node.replicas, setting.first_minimum,
      plan.spread_entries, plan.value_bytes, plan.large_entries,
      plan.tags == 0 ? "one tag" : fmt::format("{} tags", plan.tags), setting.node.lease->count(),
      setting.node.return_patience.count(), plan.break_percent,
      setting.storage_delay_max > Duration{0} ? "; slow storage" : "",
      setting.node.move_bytes_per_s != 0 ? "; slow copies" : "");
  for (std::size_t place = 0; place < setting.places; ++place) {
    const FiniteStore& store = plan.stores[place];
    text +=
        fmt::format("; node{} {}{}, zone {}, weight {}, cost {} %", place, store.is_disk() ? "on disk" : "in memory",
                    store.kind == FiniteStore::Kind::opaque_disk ? " (opaque)" : "", setting.zone_of(place),
                    plan.weights[place], store.cost_percent);
  }
  return text;
}

}  // namespace dht::testing::simulation
