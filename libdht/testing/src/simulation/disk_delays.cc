#include "disk_delays.h"

#include <string>

namespace dht::testing::simulation {

DiskDelays::DiskDelays(World& world, const Setting& setting, const Trace& trace, std::uint64_t seed)
    : world_(world),
      lease_(*setting.node.lease),
      has_disks_(setting.durable),
      may_delay_all_calls_(setting.storage_delay_max > Duration{0}),
      trace_(trace),
      dice_(seed),
      planned_(world.timeline()) {}

bool DiskDelays::slow_down() {
  const std::vector<std::size_t> places = dice_.percent(25) ? world_.running() : draw_one();
  return delay(places, dice_.any_scale(lease_ / 8, lease_ * 3));
}

bool DiskDelays::hang() { return delay(draw_one(), std::nullopt); }

void DiskDelays::heal() {
  planned_.clear();
  for (std::size_t place = 0; has_disks_ && place < world_.size(); ++place)
    world_.cluster().disk(place).resume();
}

bool DiskDelays::delay(const std::vector<std::size_t>& places, std::optional<Duration> extra) {
  using enum DiskCalls;
  const DiskCalls calls = may_delay_all_calls_ ? dice_.pick<DiskCalls>({all, reads, syncs, syncs}) : syncs;
  const Duration length = dice_.any_scale(lease_ / 4, lease_ * 8);
  for (const std::size_t place : places) {
    trace_.line("fault: the {} of {} {}, until {}",
                calls == all     ? "storage calls"
                : calls == reads ? "reads"
                                 : "syncs",
                world_.name(place), extra ? "take " + in_seconds(Instant{*extra}) + " s longer" : std::string("hang"),
                in_seconds(world_.timeline().now() + length));
    SimulatedDisk& disk = world_.cluster().disk(place);
    extra ? disk.slow_down(*extra, calls) : disk.hang(calls);
    planned_.after(length, [&disk] { disk.resume(); });
  }
  return !places.empty();
}

std::vector<std::size_t> DiskDelays::draw_one() {
  const std::vector<std::size_t> running = world_.running();
  if (running.empty()) return {};
  const auto leader = world_.leader();
  return {leader && dice_.percent(30) ? *leader : dice_.pick(running)};
}

}  // namespace dht::testing::simulation
