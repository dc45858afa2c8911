#include "leaver_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "staged_run.h"

namespace dht::testing::simulation {
namespace {

class LeaverRun : StagedRun {
 public:
  explicit LeaverRun(const SimulationOptions& options) : StagedRun(options, 2) {}

  SimulationReport run() {
    trace_.line("leavers: {} nodes{}, {} keys", roles_.size(), is_durable_ ? " with disks" : "", values_.size());
    dice_.percent(30) ? start_side_by_side() : start_together();
    const std::vector stages{&LeaverRun::leave,         &LeaverRun::leave,  &LeaverRun::restart_member,
                             &LeaverRun::force_remove,  &LeaverRun::rejoin, &LeaverRun::fail_to_step_aside,
                             &LeaverRun::restart_leaver};
    for (std::size_t left = dice_.between(3, 6); left > 0 && findings_.empty(); --left) {
      change_table();
      (this->*dice_.pick(stages))();
      change_table();
      run_for(dice_.between(Duration{0}, kLongestPause));
      read_table();
    }
    while (findings_.empty() && !all(Role::leaver).empty())
      rejoin();
    read_table();
    finish_transactions();
    return report();
  }

 private:
  /// Two or three groups bootstrap a cluster each. If one of these was used, the others must join that one. The second
  /// may be used, too.
  void start_side_by_side() {
    const std::size_t groups = std::min(roles_.size(), dice_.between(2, 3));
    Places group_of;
    for (std::size_t place = 0; place < roles_.size(); ++place) {
      cluster_.add_node();
      group_of.push_back(place < groups ? place : dice_.below(groups));
      for (std::size_t other = 0; other < place; ++other) {
        if (group_of[other] != group_of[place])
          cluster_.network().cut(cluster_.address(place), cluster_.address(other));
      }
    }
    for (std::size_t place = 0; place < groups; ++place)
      repeat(fmt::format("the bootstrap of node{}", place), [&] { return cluster_.recover(place); });
    run_for(dice_.between(kLongestPause / 3, kLongestPause));
    if (!values_.empty()) {
      write(0, 0, "first");
      write(0, 0, std::nullopt);
      home_ = cluster_.node(0).map()->table();
      if (values_.size() > 1 && dice_.percent(50)) return merge_used_clusters();
      run_for(kLongestPause / 10);
    }
    heal();
    await_one_cluster();
  }

  /// Neither cluster may join the other by itself. An operator keeps the one that still serves.
  void merge_used_clusters() {
    constexpr Duration kDetectionTime = std::chrono::seconds(60);
    write(0, 0, "of the first cluster");
    write(1, 1, "of the second cluster");
    const ClusterId second = cluster_.node(1).map()->table();
    run_for(kLongestPause / 10);
    heal();
    run_for(kDetectionTime);
    if (!is_at_home(0) || cluster_.node(1).map()->table() != second)
      return findings_.add("members stay", "a used cluster has joined another one unasked");
    if (cluster_.node(0).is_ready() == cluster_.node(1).is_ready())
      return findings_.add("one cluster", "not exactly one of two used clusters serves");
    const std::size_t kept = cluster_.node(0).is_ready() ? 0 : 1;
    home_ = cluster_.node(kept).map()->table();
    for (std::size_t place = 0; place < roles_.size(); ++place) {
      if (!is_at_home(place)) repeat("a merge", [&] { return cluster_.join(place, kept); });
    }
    await_one_cluster();
  }

  // The stages.

  /// A cut may hide from the node that its leave has succeeded.
  void leave() {
    const std::optional<std::size_t> place = begin_move(Role::member, 2, "leaves");
    if (!place) return;
    if (dice_.percent(40)) {
      const PendingStatus first = cluster_.leave(*place);
      cluster_.run_for(dice_.any_scale(std::chrono::microseconds(100), std::chrono::milliseconds(100)));
      cut_from_members(*place);
      await("a leave has not ended", [&] { return first.is_done(); });
      heal();
      run_for(kLongestPause / 6);
    }
    if (dice_.percent(50)) {
      busy_leaver_ = place;
      transactions_.crowd(*place);
    }
    if (is_at_home(*place)) repeat("a leave", [&] { return cluster_.leave(*place); });
    end_move(*place, Role::leaver);
  }

  /// A node in memory comes back as a new node. For a while it may reach only the nodes that have left.
  void restart_member() {
    const std::optional<std::size_t> place = begin_move(Role::member, is_durable_ ? 1 : 2, "restarts");
    if (!place) return;
    if (!is_durable_) repeat("a last leave", [&] { return cluster_.leave_for_good(*place); });
    restart(*place);
  }

  void restart_leaver() {
    if (const std::optional<std::size_t> place = begin_move(Role::leaver, 1, "restarts, and so joins again"))
      restart(*place);
  }

  void restart(std::size_t place) {
    cluster_.stop(place);
    owners_.note_restart(place);
    cluster_.restart(place);
    if (dice_.percent(50)) {
      cut_from_members(place);
      run_for(dice_.between(Duration{0}, kLongestPause / 2));
      heal();
    }
    end_move(place, Role::member);
  }

  void force_remove() {
    await_rest();  // the first write after a cut may have cost a copy
    const std::optional<std::size_t> place = begin_move(Role::member, 3, "is cut off, and force-removed");
    if (!place) return;
    cut_from_members(*place);
    const std::size_t member = dice_.pick(all(Role::member));
    run_for(kLongestPause / 3);
    repeat("a forced removal", [&] { return cluster_.forget(member, fmt::format("node{}", *place)); });
    heal();
    end_move(*place, Role::leaver);
  }

  void rejoin() {
    const std::optional<std::size_t> place = begin_move(Role::leaver, 1, "is told to join again");
    if (!place) return;
    repeat("a join", [&] { return cluster_.join(*place, dice_.pick(all(Role::member))); });
    end_move(*place, Role::member);
  }

  /// All members are cut off from each other, so the member keeps its role. Later joins must succeed.
  void fail_to_step_aside() {
    const Places members = all(Role::member);
    if (!is_durable_ || members.size() < 3) return;
    for (const std::size_t member : members)
      cut_from_members(member);
    run_for(kLongestPause / 6);
    const std::size_t place = dice_.pick(members);
    trace_.line("node{} steps aside without a majority", place);
    const PendingStatus pending = cluster_.step_aside(place);
    await("a step-aside has not ended", [&] { return pending.is_done(); });
    heal();
    await_rest();
  }
};

}  // namespace

SimulationReport simulate_leavers(const SimulationOptions& options) { return LeaverRun(options).run(); }

}  // namespace dht::testing::simulation
