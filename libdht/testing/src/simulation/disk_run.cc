#include "disk_run.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "membership/store/membership_store.h"
#include "observer.h"
#include "properties/copies.h"
#include "properties/rest.h"
#include "room/room_clients.h"
#include "verdict.h"

namespace dht::testing::simulation {
namespace {

Revision stored_revision(const SimulatedDisk& disk) {
  const auto stored = cluster::decode_remembered(disk.synced_state(kNodeRecord));
  return stored ? stored->map->revision : 0;
}

class DiskRun {
 public:
  DiskRun(const SimulationOptions& options, Dice& dice, RoomPlan plan)
      : plan_(std::move(plan)),
        dice_(dice),
        world_(
            plan_.setting, dice.roll(),
            [this, options](const NewProcess& process) { return prepare(process, options); }, options),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        observer_(world_, storage_watch_, plan_.setting, findings_, trace_, dice.roll()),
        clients_(recorder_, plan_, dice.roll()),
        bad_(dice.below(world_.size())),
        chases_map_(options.seed % 2 == 0) {}

  SimulationReport run() {
    for (std::size_t place = 0; place < world_.size(); ++place)
      seeds_ += to_string(world_.cluster().address(place)) + ",";
    world_.on_unusable([this](std::size_t place) { check_end_of(place); });
    observer_.start();
    await("automatic minimum", "the minimum does not rise to 2",
          [this] { return world_.newest_map()->copies.minimum == 2; });
    clients_.add_ballast(dice_.percent(10) ? 0 : 20);
    clients_.start();
    inject(dice_.pick<Accident>({Accident::lie, Accident::lie, Accident::lie, Accident::rollback, Accident::rollback,
                                 Accident::unreadable, Accident::unreadable, Accident::flip, Accident::slow}));
    await_rest();
    if (fork_) return judge_fork();
    run_for(plan_.lease() * 4);  // an idle primary asks its backups late
    await_rest();
    clients_.stop();
    await("progress", "a request is not answered", [this] { return !recorder_.answers().unanswered(); });
    if (findings_.empty()) clients_.read_all_keys(storage_watch_);
    if (findings_.empty()) findings_.add("equal copies", difference_of_copies(world_, storage_watch_));
    if (has_notice_) judge_notice();
    const ClusterMapPtr last_map = world_.newest_map();
    for (const std::size_t place : world_.running())
      world_.stop(place);
    judge_answers(recorder_);
    const bool may_lose = findings_.has(Cause::old_disk_state) && findings_.has(Cause::long_absence) && has_notice_;
    if (may_lose) findings_.excuse(Excuse::loss_after_old_disk);
    const auto is_declared_lost = [&](std::string_view key) {
      return may_lose && last_map && last_map->partitions[world_.partitions().of(key)].floor != 0;
    };
    for (PartitionId partition = 0; may_lose && last_map && partition < last_map->partitions.size(); ++partition) {
      if (last_map->partitions[partition].floor != 0)
        clients_.transactions().excuse_loss(partition, world_.partitions(), forgotten_at_, Operation::kNever);
    }
    return report_of(recorder_, judge_histories(recorder_.ledger(), findings_, is_declared_lost),
                     clients_.transactions());
  }

 private:
  enum class Accident : std::uint8_t { lie, rollback, unreadable, flip, slow };

  Node& node(std::size_t place) { return world_.cluster().node(place); }
  SimulatedDisk& disk() { return world_.cluster().disk(bad_); }
  Duration patience() const { return plan_.setting.node.return_patience; }
  std::size_t any_other() { return (bad_ + dice_.between(1, world_.size() - 1)) % world_.size(); }

  std::shared_ptr<void> prepare(const NewProcess& process, const SimulationOptions& options) {
    process.options.join = seeds_;
    process.options.log = [place = process.node, trace = Trace(options.trace, process.scheduler.timeline())](
                              LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
    auto kept = options.on_new_process ? options.on_new_process(process) : nullptr;
    storage_watch_.watch(process);
    return kept;
  }

  void inject(Accident accident) {
    if (accident == Accident::flip) flip_bit();
    if (accident == Accident::slow) slow_down();
    SimulatedDisk earlier(dice_.roll());
    earlier.copy_from(disk());
    if (dice_.percent(60)) interrupt(any_other());
    run_for(dice_.any_scale(plan_.lease() / 100, plan_.lease() * 2));
    if (accident == Accident::lie) earlier.copy_from(disk());
    clients_.add_ballast(dice_.between(1, 4));
    if (accident == Accident::lie && chases_map_) await_new_map(earlier);

    if (!chases_map_) {
      clients_.transactions().burst();
      run_for(dice_.any_scale(plan_.lease() / 1000, plan_.lease() / 20));
    }
    const std::vector<std::size_t> running = world_.running();
    if (dice_.percent(25)) {
      stop_all();
    } else {
      cut_power(dice_.percent(85) ? running : std::vector{bad_});
    }
    if (accident == Accident::lie || accident == Accident::rollback) {
      if (disk().synced_state(kNodeRecord) != earlier.synced_state(kNodeRecord)) plan_witnesses(running, earlier);
      trace_.line("fault: the disk of {} returns to an earlier state", world_.name(bad_));
      disk().copy_from(earlier);
      findings_.record(Cause::old_disk_state);
      forgotten_at_ = world_.timeline().now();
    } else if (accident == Accident::unreadable) {
      trace_.line("fault: the disk of {} becomes unreadable", world_.name(bad_));
      disk().make_unreadable();
    }
    disk().allow_replacement();
    boot(true);
    if (dice_.percent(70)) return;
    run_for(dice_.any_scale(plan_.lease(), plan_.lease() * 6));
    cut_power(world_.running());
    boot(false);
  }

  /// The one exception of the promise: if all members that know a forgotten map are away, the chain of maps forks.
  void plan_witnesses(const std::vector<std::size_t>& places, const SimulatedDisk& earlier) {
    if (dice_.percent(60)) {
      witness_ = best_informed_of(places);
      return;
    }
    findings_.record(Cause::absent_witnesses);
    const Revision remembered = stored_revision(earlier);
    for (const std::size_t place : places) {
      const Revision revision = stored_revision(world_.cluster().disk(place));
      if (place != bad_ && revision > remembered) old_chain_[place] = revision;
    }
    observer_.on_fork([this](Revision revision) {
      findings_.excuse(Excuse::forked_maps);
      trace_.line("the chain of maps forks at revision {}", revision);
      fork_ = revision;
    });
  }

  void judge_notice() {
    if (findings_.has(Cause::long_absence) || findings_.has(Cause::forced_forget))
      return findings_.excuse(Excuse::false_notice);
    findings_.add("no false notice", "possible_loss is set, although all members have returned in time");
  }

  /// Writes may be lost. But each member that has a map of the old chain on its disk must be named, and kept apart.
  SimulationReport judge_fork() {
    run_for(plan_.lease() * 10);
    clients_.stop();
    check_fork_is_told();
    for (const std::size_t place : world_.running()) {
      world_.stop(place);
      world_.restart(place);
    }
    run_for(plan_.lease() * 10);
    check_fork_is_told();
    for (const std::size_t place : world_.running())
      world_.stop(place);
    judge_answers(recorder_);
    return report_of(recorder_, 0, {});
  }

  void check_fork_is_told() {
    const auto complain = [this](std::size_t place, std::string_view what) {
      findings_.add("fork is told", fmt::format("{} {}", world_.name(place), what));
    };
    for (const auto& [place, revision] : old_chain_) {
      if (revision < *fork_) continue;
      if (node(place).is_ready()) complain(place, "serves in the new chain, and so has given up its writes");
      for (const std::size_t other : world_.running()) {
        const NodeStatus status = node(other).status();
        if (!status.ready) continue;
        const Warning warning{.kind = Warning::Kind::forked_member, .node = world_.id(place)};
        if (std::ranges::count(status.warnings, warning) != 1 || status.possible_loss.empty())
          complain(other, "does not warn of " + world_.name(place));
        const PendingStatus forget = world_.cluster().forget(other, world_.name(place));
        world_.cluster().run_until([&] { return forget.is_done(); });
        if (forget.status().code != Errc::conflict) complain(other, "does not refuse to forget " + world_.name(place));
      }
    }
  }

  /// Stops when only the leader knows that a map is chosen. `earlier` then has the disk of a moment ago.
  void await_new_map(SimulatedDisk& earlier) {
    if (world_.running().size() == world_.size()) return;  // no map will come
    const Revision known = world_.newest_map()->revision;
    for (int step = 0; step < 32; ++step) {
      earlier.copy_from(disk());
      if (world_.cluster().run_until([&] { return world_.newest_map()->revision > known; }, plan_.lease() / 16)) return;
    }
  }

  /// The other member with the newest map on its disk.
  std::size_t best_informed_of(const std::vector<std::size_t>& places) {
    return std::ranges::max(places, {}, [this](std::size_t place) -> std::pair<Revision, Revision> {
      const auto stored = cluster::decode_remembered(world_.cluster().disk(place).synced_state(kNodeRecord));
      if (!stored || place == bad_) return {};
      return {std::max(stored->map->revision, stored->voter.map ? stored->voter.map->revision : 0),
              stored->map->revision};
    });
  }

  /// The member stays away, or is just catching up when the power fails.
  void interrupt(std::size_t place) {
    trace_.line("fault: {} ends", world_.name(place));
    may_need_operator_ = true;
    dice_.percent(50) ? world_.stop(place) : world_.crash(place, MemoryNetwork::Crash::process);
    run_for(dice_.between(Duration{0}, plan_.lease() * 4));
    clients_.add_ballast(10);
    if (dice_.percent(40)) world_.restart(place);
  }

  /// All members drain and stop at about the same time, under writes. The bad one ends last, and so gets last copies.
  void stop_all() {
    supervise();
    std::map<std::size_t, PendingStatus> stopping;
    for (const std::size_t place : world_.running()) {
      trace_.line("fault: {} is told to stop", world_.name(place));
      if (place != bad_) stopping.emplace(place, world_.cluster().step_aside(place));
      run_for(dice_.any_scale(Duration{1}, plan_.lease() / 2));
    }
    for (int step = 0; !stopping.empty(); ++step) {
      clients_.start();  // one more writer
      run_for(plan_.lease() / 8);
      std::erase_if(stopping, [&](const auto& item) {
        const bool ends = (item.second.is_done() || step > 32) && dice_.percent(40);
        if (ends) world_.stop(item.first);
        return ends;
      });
    }
    clients_.stop();
    world_.stop(bad_);
  }

  void cut_power(const std::vector<std::size_t>& places) {
    supervise();
    may_need_operator_ = true;
    clients_.stop();
    for (const std::size_t place : places) {
      trace_.line("fault: {} loses power", world_.name(place));
      world_.crash(place, MemoryNetwork::Crash::machine);
    }
  }

  void boot(bool is_first) {
    const bool is_slow = dice_.percent(25);
    std::multimap<Duration, std::size_t> boots;
    for (const std::size_t place : world_.all(Standing::gone)) {
      const bool is_prompt = place == witness_ || dice_.percent(place == bad_ ? 80 : 50);
      const Duration soon = place == witness_ && chases_map_ ? plan_.lease() / 2 : Duration{0};
      Duration at = is_prompt ? soon : dice_.between(Duration{0}, is_slow ? patience() * 2 : patience() / 2);
      if (is_first && !old_chain_.empty())
        at = old_chain_.contains(place) ? dice_.between(plan_.lease(), patience() / 2) : Duration{0};
      if (at > patience() / 2) findings_.record(Cause::long_absence);
      boots.emplace(at, place);
    }
    Duration now{0};
    for (const auto& [at, place] : boots) {
      run_for(at - std::exchange(now, at));
      trace_.line("{} boots", world_.name(place));
      world_.restart(place);
      if (place == bad_) continue;
      clients_.stop();
      clients_.start();
    }
  }

  void flip_bit() {
    for (const auto& [key, entry] : clients_.ballast()) {
      if (!world_.newest_map()->partitions[entry.partition].is_held_by(first_id_)) continue;
      trace_.line("fault: a bit of {} flips on {}", key, world_.name(bad_));
      disk().flip_bit({world_.home(), entry.partition}, key);
      node(bad_).verify();
      return await("progress", "the damaged member is not replaceable", [this] {
        check_copies_stay();
        return std::ranges::contains(node(bad_).status().copy_faults, CopyFault::Stage::replaceable, &CopyFault::stage);
      });
    }
  }

  void slow_down() {
    trace_.line("fault: the disk of {} becomes slow", world_.name(bad_));
    disk().slow_down(std::chrono::milliseconds(dice_.between(140, 200)));
    const auto is_relieved = [this] {
      check_copies_stay();
      const NodeStatus status = node(bad_).status();
      const auto warning = std::ranges::find(status.warnings, first_id_, &Warning::node);
      if (warning == status.warnings.end() || warning->relief == Warning::Relief::none) return false;
      const MemberStatus& self = status.members[status.map->index_of(first_id_)];
      return self.primary == 0 && (warning->relief == Warning::Relief::primaries || self.backup == 0);
    };
    await("slow disk relieved", "the slow member keeps its work", is_relieved);
    disk().resume();
    if (dice_.percent(70)) return;
    await("slow disk relieved", "the member does not get its work back", [this] {
      check_copies_stay();
      return !node(bad_).status().serving.empty();
    });
  }

  void check_copies_stay() {
    const ClusterMapPtr map = world_.newest_map();
    if (std::ranges::any_of(map->partitions, [&](const auto& record) { return record.holders() < map->replicas(); }))
      findings_.add("copies stay", "a partition has lost a copy, although all members run");
  }

  void check_end_of(std::size_t place) {
    if (place != bad_) return findings_.add("damage ends no process", world_.name(place));
    const ClusterMapPtr map = world_.newest_map();
    if (!disk().is_set_aside() || !map) return;
    for (const PartitionRecord& record : map->partitions) {
      if (record.holders() - (record.is_held_by(first_id_) ? 1 : 0) < 2)
        findings_.add("safe replacement", "files are set aside, although a partition lacks two other holders");
    }
  }

  /// Does what dhtd does for a node that must start again, and reads the notices.
  void supervise() {
    if (world_.is_running(bad_) && world_.is_unusable(bad_)) {
      if (!node(bad_).may_start_again()) findings_.add("damage ends no process", world_.name(bad_));
      world_.stop(bad_);
      world_.restart(bad_);
    }
    for (const std::size_t place : world_.running()) {
      if (node(place).is_ready() && world_.is_at_home(place)) world_.set_standing(place, Standing::member);
      has_notice_ = has_notice_ || !node(place).status().possible_loss.empty();
    }
  }

  void run_for(Duration time) {
    for (const Duration step = plan_.lease() / 4; time > Duration{0} && findings_.empty(); time -= step) {
      world_.cluster().run_for(std::min(time, step));
      supervise();
    }
  }

  void await(const char* property, const std::string& otherwise, Function<bool()> is_done) {
    const Instant end = world_.timeline().now() + std::chrono::seconds(150);
    while (findings_.empty() && !is_done()) {
      if (world_.timeline().now() > end) findings_.add({Ending::stall, property, otherwise, {}});
      run_for(plan_.lease() / 2);
    }
  }

  void await_rest() {
    std::string obstacle;
    await("progress", obstacle, [&] {
      if (fork_) return true;
      if (may_need_operator_) forget_lost_last_copy();
      obstacle = why_not_at_rest();
      return obstacle.empty();
    });
  }

  std::string why_not_at_rest() {
    std::vector<NodeStatus> members;
    for (const std::size_t place : world_.running())
      members.push_back(node(place).status());
    return unrest_or_damage(members).value_or(disk().replacement().has_old_files && !has_notice_ ? "the old files stay"
                                                                                                 : "");
  }

  /// The one manual step. It must lose nothing, because a short partition has taken no writes.
  void forget_lost_last_copy() {
    const std::size_t other = any_other();
    for (const Warning& warning : node(other).status().warnings) {
      if (warning.kind != Warning::Kind::last_copy_down || warning.node != first_id_ || world_.id(bad_) == first_id_)
        continue;
      trace_.line("the operator follows this: {}", describe(warning, *world_.newest_map()));
      findings_.record(Cause::forced_forget);
      const PendingStatus forget = world_.cluster().force_forget(other, world_.name(bad_));
      world_.cluster().run_until([&] { return forget.is_done(); });
      if (forget.status() || !disk().replacement().is_unreadable) return;
      world_.stop(bad_);
      disk().wipe();
      return world_.restart(bad_);
    }
  }

  const RoomPlan plan_;
  Dice& dice_;
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  std::string seeds_;  ///< empty for the first processes
  World world_;
  Trace trace_;
  OperationRecorder recorder_;
  Observer observer_;
  RoomClients clients_;
  const std::size_t bad_;  ///< the place with the arbitrary disk
  const bool chases_map_;
  const NodeId first_id_ = world_.id(bad_);
  std::optional<std::size_t> witness_;         ///< boots before the first election
  std::map<std::size_t, Revision> old_chain_;  ///< by place: a stored map that the bad disk has forgotten
  std::optional<Revision> fork_;
  bool may_need_operator_ = false;  ///< not if the only outage was an orderly stop of all members
  Instant forgotten_at_{};
  bool has_notice_ = false;
};

}  // namespace

SimulationReport simulate_disks(const SimulationOptions& options) {
  Dice dice(options.seed);
  RoomPlan plan = draw_room_plan(dice, options.nodes);
  Setting& setting = plan.setting;
  setting.durable = setting.group_commit = true;
  setting.node.replicas = 3;
  setting.first_minimum = options.seed % 3 == 1 ? 1 : 2;  // 1 leaves the minimum automatic
  setting.node.return_patience = *setting.node.lease * 30;
  plan.value_bytes /= 8;
  plan.large_entries = 0;
  if (options.trace) options.trace("disk run: " + describe(setting));
  return DiskRun(options, dice, std::move(plan)).run();
}

}  // namespace dht::testing::simulation
