#include "damage_run.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "difference_run.h"
#include "log_watch.h"
#include "map/copy_rules.h"
#include "network_faults.h"
#include "observer.h"
#include "patch_run.h"
#include "properties/copies.h"
#include "properties/rest.h"
#include "replacement_run.h"
#include "room/room_clients.h"
#include "sound_copies_run.h"
#include "verdict.h"

namespace dht::testing::simulation {
namespace {

class DamageRun {
 public:
  DamageRun(const SimulationOptions& options, Dice& dice, RoomPlan plan)
      : plan_(std::move(plan)),
        dice_(dice),
        log_watch_(options.trace, findings_),
        world_(
            plan_.setting, dice.roll(),
            [this, of_user = options.on_new_process](const NewProcess& process) {
              log_watch_.watch(process);
              auto kept = of_user ? of_user(process) : nullptr;
              storage_watch_.watch(process);
              return kept;
            },
            options),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        observer_(world_, storage_watch_, plan_.setting, findings_, trace_, dice.roll()),
        clients_(recorder_, plan_, dice.roll()),
        network_(world_, plan_.setting, trace_, dice.roll()) {}

  SimulationReport run() {
    world_.on_unusable([this](std::size_t place) { findings_.add("damage ends no process", world_.name(place)); });
    log_watch_.expect_faults();
    log_watch_.expect_damage();
    observer_.start();
    clients_.add_ballast(plan_.spread_entries + plan_.large_entries);
    clients_.start();
    for (std::size_t flips = dice_.between(1, 2); flips > 0; --flips)
      flip_bit();
    // A client meets the first damage, or else a scrub finds all at once.
    if (dice_.percent(50)) reads(flips_.begin()->second.key);
    const bool has_other_faults = dice_.percent(50);
    for (std::size_t faults = has_other_faults ? dice_.between(1, 4) : 0; faults > 0; --faults)
      inject_fault();
    network_.heal();
    if (plan_.setting.node.replicas == 1) findings_.record(Cause::single_copy);
    operate();
    clients_.stop();
    if (findings_.empty()) check_data();
    for (const std::size_t place : world_.running())
      world_.stop(place);
    judge_answers(recorder_);
    const std::size_t undecided = judge_histories(recorder_.ledger(), findings_);
    return report_of(recorder_, undecided, clients_.transactions());
  }

 private:
  struct Flip {
    PartitionId partition = 0;
    std::string key{};
  };
  static constexpr int kMostLeases = 200;
  /// After this time no other holder will bring a whole copy.
  static constexpr int kLastCopyLeases = 30;

  Node& node(std::size_t place) { return world_.cluster().node(place); }
  std::size_t any_member() { return dice_.pick(world_.all(Standing::member)); }

  /// The second bit flips on another member, and in another partition, so a whole copy of each partition exists.
  void flip_bit() {
    const RoomClients::Ballast& ballast = clients_.ballast();
    const auto& entry = *std::next(ballast.begin(), static_cast<std::ptrdiff_t>(dice_.below(ballast.size())));
    const Flip flip{entry.second.partition, entry.first};
    std::vector<std::size_t> holders = world_.running();
    std::erase_if(holders, [&](std::size_t place) {
      return flips_.contains(place) || !world_.newest_map()->partitions[flip.partition].is_held_by(world_.id(place));
    });
    if (holders.empty() || (!flips_.empty() && flips_.begin()->second.partition == flip.partition)) return;
    const std::size_t place = dice_.pick(holders);
    trace_.line("fault: a bit of {} in partition {} flips on {}", flip.key, flip.partition, world_.name(place));
    world_.cluster().disk(place).flip_bit({world_.home(), flip.partition}, flip.key);
    findings_.record(Cause::flipped_bit);
    flips_[place] = flip;
  }

  bool reads(const std::string& key) {
    std::error_code error;
    const bool is_found = world_.cluster().table(any_member()).get(key, error).has_value();
    if (!error && !is_found) findings_.add("damage loses nothing", key + " is absent");
    return is_found;
  }

  void inject_fault() {
    findings_.record(Cause::absent_copies);
    if (dice_.percent(50)) node(any_member()).verify();
    world_.cluster().run_for(dice_.any_scale(plan_.lease() / 100, plan_.lease() * 2));
    if (dice_.percent(50)) {
      dice_.percent(50) ? network_.lose_connections() : network_.cut(/*one_way=*/false);
      return;
    }
    clients_.transactions().burst();
    world_.cluster().run_for(dice_.any_scale(plan_.lease() / 1000, plan_.lease() / 20));
    const std::size_t place = any_member();
    trace_.line("fault: the process of {} crashes", world_.name(place));
    world_.crash(place, MemoryNetwork::Crash::process);
    world_.cluster().run_for(dice_.any_scale(plan_.lease() / 10, plan_.lease() * 10));
    world_.restart(place);
  }

  /// Follows the status until the cluster is whole, or only damaged last copies are left.
  void operate() {
    std::string obstacle;
    int quiet_leases = 0;
    int last_copy_leases = 0;
    for (int leases = 0; leases < kMostLeases && findings_.empty(); ++leases) {
      world_.cluster().run_for(plan_.lease());
      const std::vector<NodeStatus> members = statuses();
      const NodeStatus status = dice_.pick(members);
      const std::optional<std::string> reason = unrest(members);
      obstacle = status.copy_faults.empty() ? reason.value_or("") : describe(status.copy_faults.front(), *status.map);
      quiet_leases = obstacle.empty() ? quiet_leases + 1 : 0;
      if (quiet_leases == 1) node(any_member()).verify();
      if (quiet_leases > 3 && std::ranges::none_of(members, [](const NodeStatus& one) { return one.scrub.is_running; }))
        return check_no_flip_is_left();
      const auto is_last = [](const CopyFault& fault) { return fault.stage == CopyFault::Stage::last_copy; };
      last_copy_leases = std::ranges::any_of(status.copy_faults, is_last) ? last_copy_leases + 1 : 0;
      if (last_copy_leases == kLastCopyLeases) {
        findings_.excuse(Excuse::damaged_last_copy);
        return lower_minimum();
      }
      if (std::ranges::any_of(status.copy_faults, [this](const CopyFault& fault) { return follow(fault); }))
        world_.cluster().run_for(plan_.lease());
    }
    findings_.add({Ending::stall, "damage is repaired", obstacle, {}});
  }

  /// A partition below the minimum is not served, so the status asks for this before a salvage.
  void lower_minimum() {
    if (cluster::count_short_partitions(*world_.newest_map()) == 0) return;
    trace_.line("the operator lowers the minimum of copies to 1");
    const PendingStatus lowered = world_.cluster().set_copies(any_member(), {.min_copies = 1});
    world_.cluster().run_until([&] { return lowered.is_done(); }, plan_.lease() * kMostLeases);
  }

  std::vector<NodeStatus> statuses() {
    std::vector<NodeStatus> members;
    for (const std::size_t place : world_.running())
      members.push_back(node(place).status());
    return members;
  }

  /// Returns true if the operator has done something.
  bool follow(const CopyFault& fault) {
    trace_.line("status: {}", describe(fault, *world_.newest_map()));
    if (fault.kind != CopyFault::Kind::damaged) findings_.add("equal copies", describe(fault, *world_.newest_map()));
    if (fault.stage == CopyFault::Stage::needs_member) return join(world_.add());
    if (fault.stage != CopyFault::Stage::replaceable) return false;
    for (const std::size_t place : world_.running()) {
      if (world_.id(place) != fault.node) continue;
      check_replaceable(place);
      world_.stop(place);
      world_.cluster().disk(place).wipe();
      flips_.erase(place);
      world_.restart(place);
      return join(place);
    }
    return false;
  }

  bool join(std::size_t place) {
    for (int attempt = 0; attempt < 5 && !world_.is_at_home(place); ++attempt) {
      const PendingStatus join = world_.cluster().join(place, any_member());
      world_.cluster().run_until([&] { return join.is_done(); }, plan_.lease() * kMostLeases);
      if (!join.is_done()) findings_.add({Ending::stall, "damage is repaired", "a join does not end", {}});
    }
    world_.set_standing(place, Standing::member);
    return true;
  }

  bool has_flip(std::size_t place, PartitionId partition) {
    return world_.cluster().disk(place).has_flipped_bit({world_.home(), partition});
  }

  void check_replaceable(std::size_t place) {
    const ClusterMapPtr map = world_.newest_map();
    for (PartitionId p = 0; p < map->partitions.size(); ++p) {
      const bool has_whole_copy = std::ranges::any_of(world_.running(), [&](std::size_t other) {
        return other != place && map->partitions[p].is_held_by(world_.id(other)) && !has_flip(other, p);
      });
      if (has_whole_copy || storage_watch_.of(place, world_.home(), p).empty()) continue;
      findings_.add("safe replacement",
                    fmt::format("{} may be replaced, but partition {} has no other whole copy", world_.name(place), p));
    }
  }

  /// A flip that no scrub finds must have gone with its copy.
  void check_no_flip_is_left() {
    for (const auto& [place, flip] : std::exchange(flips_, {})) {
      if (has_flip(place, flip.partition))
        findings_.add("damage is found", fmt::format("{} on {} is still damaged", flip.key, world_.name(place)));
    }
  }

  void check_data() {
    world_.cluster().run_until([this] { return !recorder_.answers().unanswered(); }, plan_.lease() * kMostLeases);
    if (flips_.empty()) {
      clients_.read_all_keys(storage_watch_);
      return findings_.add("equal copies", difference_of_copies(world_, storage_watch_));
    }
    for (const auto& entry : clients_.ballast()) {
      const bool is_flipped =
          std::ranges::any_of(flips_, [&](const auto& item) { return item.second.key == entry.first; });
      if (!reads(entry.first) && !is_flipped)
        findings_.add({Ending::stall, "readable entries are served", entry.first + " is refused", {}});
    }
  }

  const RoomPlan plan_;
  Dice& dice_;
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  LogWatch log_watch_;
  World world_;
  Trace trace_;
  OperationRecorder recorder_;
  Observer observer_;
  RoomClients clients_;
  NetworkFaults network_;
  std::map<std::size_t, Flip> flips_;  ///< by place
};

}  // namespace

SimulationReport simulate_damage(const SimulationOptions& options) {
  if (options.seed % 3 == 1) return simulate_replacement(options);
  if (options.seed % 6 == 2) return simulate_difference(options);
  if (options.seed % 12 == 5) return simulate_wrong_bases(options);
  if (options.seed % 24 == 11) return simulate_sound_copies(options);
  Dice dice(options.seed);
  RoomPlan plan = draw_room_plan(dice, options.nodes);
  Setting& setting = plan.setting;
  setting.durable = true;
  if (options.nodes == 0 && setting.first_minimum == 1) --setting.first_members;
  plan.value_bytes /= 4;
  if (options.trace) options.trace("damage run: " + describe(setting));
  return DamageRun(options, dice, std::move(plan)).run();
}

}  // namespace dht::testing::simulation
