#include "frozen_fault.h"

#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/testing/history.h>

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kSmallFrameBytes = 1400;
constexpr unsigned kSickLeaderPercent = 35;

class FaultInjector {
 public:
  FaultInjector(World& world, const LivenessPlan& plan, Dice& dice)
      : world_(world), cluster_(world.cluster()), plan_(plan), dice_(dice), leader_(world.leader().value()) {}

  InjectedFault inject() {
    const Duration lease = plan_.lease();
    switch (plan_.fault) {
      case FrozenFault::none:
        fault_.text = "no fault";
        break;
      case FrozenFault::link_cut:
      case FrozenFault::one_way_link_cut:
      case FrozenFault::small_frames_link:
        damage_link();
        break;
      case FrozenFault::member_cut:
        cut_member();
        break;
      case FrozenFault::small_frames_member:
        limit_member();
        break;
      case FrozenFault::silent_machine:
      case FrozenFault::hanging_name:
        crash_member();
        break;
      case FrozenFault::paused_leader:
        note_death(leader_, "is paused");
        cluster_.pause(leader_);
        break;
      case FrozenFault::dead_loop:
        freeze_loop(draw_member());
        break;
      case FrozenFault::hanging_disk:
        hang_disk();
        break;
      case FrozenFault::slow_disk:
        slow_down({draw_disk()}, dice_.between(lease * 3 / 2, lease * 4));
        fault_.sickness.suspects = fault_.sickness.slow_disks;
        break;
      case FrozenFault::busy_disk:
        slow_down({draw_disk()}, dice_.between(lease / 4, lease * 4 / 5));
        break;
      case FrozenFault::all_disks_slow:
        slow_down(world_.running(), dice_.between(lease / 4, lease * 3));
        break;
    }
    return std::move(fault_);
  }

 private:
  std::string name(std::size_t place) const { return world_.name(place) + (place == leader_ ? " (the leader)" : ""); }

  std::vector<std::size_t> all_but(std::size_t place) const {
    std::vector<std::size_t> places = world_.running();
    std::erase(places, place);
    return places;
  }

  std::size_t draw_member() { return dice_.percent(kSickLeaderPercent) ? leader_ : dice_.pick(all_but(leader_)); }

  std::size_t draw_disk() {
    std::size_t place = draw_member();
    while (plan_.in_memory.contains(place))
      place = draw_member();
    return place;
  }

  void damage_links(std::size_t hub, const std::vector<std::size_t>& peers) {
    Sickness& sickness = fault_.sickness;
    const bool is_one_way = plan_.fault == FrozenFault::one_way_link_cut;
    sickness.passes_small_frames =
        plan_.fault == FrozenFault::small_frames_link || plan_.fault == FrozenFault::small_frames_member;
    sickness.diagnosis = sickness.passes_small_frames ? Symptom::Kind::small_frames_only : Symptom::Kind::broken_link;
    sickness.hub = world_.id(hub);
    sickness.suspects = {sickness.hub};
    fault_.text = name(hub) + (sickness.passes_small_frames ? " exchanges only small frames with"
                               : is_one_way                 ? " cannot send to"
                                                            : " is cut off from");
    for (const std::size_t peer : peers) {
      sickness.peers.insert(world_.id(peer));
      fault_.text += " " + name(peer);
      if (sickness.passes_small_frames) {
        cluster_.network().limit_frames(cluster_.address(hub), cluster_.address(peer), kSmallFrameBytes);
      } else {
        cluster_.network().cut_one_way(cluster_.address(hub), cluster_.address(peer));
        if (!is_one_way) cluster_.network().cut_one_way(cluster_.address(peer), cluster_.address(hub));
      }
    }
  }

  void damage_link() {
    const std::size_t from = dice_.pick(world_.running());
    const std::size_t to = dice_.pick(all_but(from));
    damage_links(from, {to});
    Sickness& sickness = fault_.sickness;
    sickness.suspects.insert(world_.id(to));
    // The leader cannot tell a member that it does not hear from a dead one.
    if ((from == leader_ || to == leader_) && !sickness.passes_small_frames) sickness.diagnosis.reset();
  }

  void cut_member() {
    const std::size_t member = dice_.pick(all_but(leader_));
    std::vector<std::size_t> peers = all_but(leader_);
    std::erase(peers, member);
    if (peers.size() > 2 && dice_.percent(50)) std::erase(peers, std::size_t{dice_.pick(peers)});
    damage_links(member, peers);
  }

  void limit_member() {
    const std::size_t member = draw_member();
    damage_links(member, all_but(member));
  }

  void note_death(std::size_t place, const char* how) {
    fault_.sickness.suspects = fault_.sickness.dead = {world_.id(place)};
    fault_.text = fmt::format("{} {}", name(place), how);
  }

  void freeze_loop(std::size_t member) {
    note_death(member, "has an event loop that stands still");
    world_.loops().freeze(member);
  }

  void crash_member() {
    const std::size_t member = draw_member();
    const bool is_silent = plan_.fault == FrozenFault::silent_machine;
    note_death(member, is_silent ? "is silent" : "has crashed, and its name hangs");
    if (!is_silent) cluster_.network().hang_name(cluster_.address(member));
    world_.crash(member, is_silent ? MemoryNetwork::Crash::machine : MemoryNetwork::Crash::process);
  }

  void hang_disk() {
    const std::size_t member = draw_disk();
    const bool hangs_all = dice_.percent(30);
    cluster_.disk(member).hang(hangs_all ? DiskCalls::all : DiskCalls::syncs);
    fault_.sickness.suspects = fault_.sickness.slow_disks = {world_.id(member)};
    fault_.sickness.diagnosis = Symptom::Kind::slow_disk;
    fault_.text = fmt::format("the {} of {} hang", hangs_all ? "storage calls" : "syncs", name(member));
  }

  void slow_down(const std::vector<std::size_t>& places, Duration sync_delay) {
    for (const std::size_t place : places) {
      cluster_.disk(place).slow_down(sync_delay);
      fault_.sickness.slow_disks.insert(world_.id(place));
    }
    if (sync_delay >= plan_.lease() * 3 / 2) fault_.sickness.diagnosis = Symptom::Kind::slow_disk;
    fault_.sync_delay = sync_delay;
    fault_.text = fmt::format("a sync of {} takes {} s", places.size() > 1 ? "any member" : name(places.front()),
                              in_seconds(Instant{sync_delay}));
  }

  World& world_;
  Cluster& cluster_;
  const LivenessPlan& plan_;
  Dice& dice_;
  const std::size_t leader_;
  InjectedFault fault_;
};

}  // namespace

InjectedFault inject_frozen_fault(World& world, const LivenessPlan& plan, Dice& dice) {
  return FaultInjector(world, plan, dice).inject();
}

void heal_frozen_fault(World& world, const LivenessPlan& plan) {
  Cluster& cluster = world.cluster();
  cluster.network().heal();
  world.loops().resume_all();
  for (std::size_t place = 0; place < world.size(); ++place) {
    if (plan.setting.durable) cluster.disk(place).resume();
    if (cluster.is_paused(place)) cluster.resume(place);
    if (!world.is_running(place)) world.restart(place);
  }
}

}  // namespace dht::testing::simulation
