#include "replacement_run.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "model/reserved_keys.h"
#include "observer.h"
#include "properties/copies.h"
#include "properties/rest.h"
#include "room/room_clients.h"
#include "verdict.h"

namespace dht::testing::simulation {
namespace {

class ReplacementRun {
 public:
  ReplacementRun(const SimulationOptions& options, Dice& dice, RoomPlan plan)
      : plan_(std::move(plan)),
        dice_(dice),
        bad_(dice.below(plan_.setting.first_members)),
        world_(
            plan_.setting, dice.roll(),
            [this, options](const NewProcess& process) { return prepare(process, options); }, options),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        observer_(world_, storage_watch_, plan_.setting, findings_, trace_, dice.roll()),
        clients_(recorder_, plan_, dice.roll()) {}

  SimulationReport run() {
    observer_.start();
    clients_.add_ballast(plan_.spread_entries);
    clients_.start();
    misconfigure();
    await_rest();
    dice_.percent(50) ? flip_bit() : make_unreadable();
    await("the directory is not replaced", [this] { return has_replaced(); });
    if (dice_.percent(30)) interrupt(dice_.below(world_.size()));
    await_rest();
    clients_.stop();
    await("a request is not answered", [this] { return !recorder_.answers().unanswered(); });
    if (findings_.empty()) clients_.read_all_keys(storage_watch_);
    if (findings_.empty()) findings_.add("equal copies", difference_of_copies(world_, storage_watch_));
    for (const std::size_t place : world_.running())
      world_.stop(place);
    judge_answers(recorder_);
    return report_of(recorder_, judge_histories(recorder_.ledger(), findings_), clients_.transactions());
  }

 private:
  Node& node(std::size_t place) { return world_.cluster().node(place); }
  SimulatedDisk& disk() { return world_.cluster().disk(bad_); }
  std::size_t other() const { return (bad_ + 1) % world_.size(); }
  bool has_replaced() { return disk().replacement().last_wall_ms != 0; }

  std::shared_ptr<void> prepare(const NewProcess& process, const SimulationOptions& options) {
    process.options.log = [place = process.node, trace = Trace(options.trace, process.scheduler.timeline())](
                              LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
    auto kept = options.on_new_process ? options.on_new_process(process) : nullptr;
    storage_watch_.watch(process);
    if (process.node != bad_) return kept;
    process.options.join = seeds_;
    if (is_clock_wrong_) process.scheduler.set_wall_offset(std::chrono::minutes(2));
    use_finite_store(process, store_, {[](const auto&...) {}, [](const auto&...) {}});
    return kept;
  }

  /// A member runs well with all of this, because it has stored the addresses of its cluster.
  void misconfigure() {
    std::vector<Address> addresses{world_.cluster().address(bad_)};
    for (std::size_t place = 0; place < world_.size(); ++place) {
      right_seeds_ += to_string(world_.cluster().address(place)) + ",";
      if (place != bad_) addresses.push_back(world_.cluster().address(place));
    }
    world_.cluster().network().set_name({"all", 1}, std::move(addresses));
    seeds_ = dice_.pick<std::string>({right_seeds_, "all:1", "gone:1", to_string(world_.cluster().address(bad_))});
    is_clock_wrong_ = dice_.percent(30);
    // The small keys of the clients need some room, too.
    store_.limit_bytes = (store_.used_bytes() + 2 * plan_.value_bytes) * 100 / dice_.between(40, 90);
    trace_.line("fault: {} has the seeds {}, uses {} of {} bytes, and its clock is {}", world_.name(bad_), seeds_,
                store_.used_bytes(), store_.limit_bytes, is_clock_wrong_ ? "ahead" : "right");
    disk().allow_replacement();
    restart();
  }

  void flip_bit() {
    for (const auto& [key, entry] : clients_.ballast()) {
      if (!world_.newest_map()->partitions[entry.partition].is_held_by(world_.id(bad_))) continue;
      trace_.line("fault: a bit of {} flips on {}", key, world_.name(bad_));
      disk().flip_bit({world_.home(), entry.partition}, key);
      node(bad_).verify();
      return;
    }
    make_unreadable();
  }

  void make_unreadable() {
    trace_.line("fault: the disk of {} becomes unreadable", world_.name(bad_));
    world_.crash(bad_, MemoryNetwork::Crash::machine);
    disk().make_unreadable();
    if (dice_.percent(30)) {
      run_for(plan_.lease() * 4);
      trace_.line("the operator forgets {}", world_.name(bad_));
      const PendingStatus forget = world_.cluster().forget(other(), world_.name(bad_));
      world_.cluster().run_until([&] { return forget.is_done(); });
    }
    world_.restart(bad_);
  }

  void interrupt(std::size_t place) {
    run_for(dice_.any_scale(plan_.lease() / 100, plan_.lease() * 6));
    trace_.line("fault: the process of {} crashes", world_.name(place));
    world_.crash(place, MemoryNetwork::Crash::process);
    run_for(dice_.any_scale(plan_.lease() / 10, plan_.lease() * 10));
    world_.restart(place);
  }

  void restart() {
    world_.stop(bad_);
    world_.restart(bad_);
  }

  /// The disk's size was chosen for the ballast. So it grows with the collections of the clients.
  void make_room_for_trees() {
    std::map<std::string_view, std::uint64_t> sizes;
    for (const std::size_t place : world_.running()) {
      for (const auto& [name, entries] : storage_watch_.room(place)) {
        for (const auto& [key, entry] : entries) {
          if (key.starts_with(kTreeKeyPrefix) || key.starts_with(base::kPageKeyPrefix))
            sizes[key] = footprint_bytes({1, key.size() + entry.value.size()});
        }
      }
    }
    std::uint64_t bytes = 0;
    for (const auto& [key, size] : sizes)
      bytes += size;
    if (bytes <= room_for_trees_) return;
    store_.limit_bytes += bytes - room_for_trees_;
    room_for_trees_ = bytes;
  }

  /// Does what dhtd and the operator do, and checks the steps that cannot be undone.
  void supervise() {
    if (world_.is_running(bad_) && world_.is_unusable(bad_)) restart();
    check_removal();
    make_room_for_trees();
    const bool are_seeds_stale = seeds_ != right_seeds_ && seeds_ != "all:1";
    if (are_seeds_stale && has_replaced()) findings_.add("safe replacement", "the new member cannot find its cluster");
    for (const std::size_t place : world_.running()) {
      const NodeStatus status = node(place).status();
      if (node(place).is_ready() && world_.is_at_home(place)) world_.set_standing(place, Standing::member);
      if (!status.possible_loss.empty()) findings_.add("no false notice", status.possible_loss);
      if (!cure_at_ && names_seeds(status)) cure_at_ = world_.timeline().now() + kUntilCure;
    }
    if (!are_seeds_stale || !cure_at_ || world_.timeline().now() < *cure_at_) return;
    trace_.line("the operator corrects the seeds of {}", world_.name(bad_));
    seeds_ = right_seeds_;
    restart();
  }

  static bool names_seeds(const NodeStatus& status) {
    const auto names = [](const std::string& text) { return text.find("--join") != std::string::npos; };
    return (status.search && names(status.search->summary)) ||
           std::ranges::any_of(status.copy_faults,
                               [&](const CopyFault& fault) { return names(fault.replacement_obstacle.value_or("")); });
  }

  /// The files go between two looks, and a partition may become short just after that.
  void check_removal() {
    const bool are_removed = std::exchange(has_old_files_, disk().replacement().has_old_files) && !has_old_files_;
    const ClusterMapPtr map = world_.newest_map();
    const bool is_short =
        map && std::ranges::any_of(map->partitions, [&](const auto& one) { return map->is_short(one); });
    if (std::exchange(was_short_, is_short) && is_short && are_removed)
      findings_.add("safe replacement", "the old files are deleted, although a partition lacks the minimum of copies");
  }

  void run_for(Duration time) {
    for (const Duration step = plan_.lease() / 4; time > Duration{0} && findings_.empty(); time -= step) {
      world_.cluster().run_for(std::min(time, step));
      supervise();
    }
  }

  /// `otherwise` may change while this waits.
  void await(const std::string& otherwise, Function<bool()> is_done) {
    const Instant end = world_.timeline().now() + std::chrono::seconds(150);
    while (findings_.empty() && !is_done()) {
      if (world_.timeline().now() > end) findings_.add({Ending::stall, "damage is repaired", otherwise, {}});
      run_for(plan_.lease() / 2);
    }
  }

  void await_rest() {
    std::string obstacle;
    await(obstacle, [&] { return (obstacle = why_not_at_rest()).empty(); });
  }

  std::string why_not_at_rest() {
    std::vector<NodeStatus> members;
    for (const std::size_t place : world_.running())
      members.push_back(node(place).status());
    return has_old_files_ ? "the old files stay" : unrest_or_damage(members).value_or("");
  }

  /// Longer than the leader defers a replacement.
  static constexpr Duration kUntilCure = std::chrono::seconds(13);

  const RoomPlan plan_;
  Dice& dice_;
  const std::size_t bad_;  ///< the place with the damage
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  std::uint64_t room_for_trees_ = 0;  ///< a part of the limit of `store_`
  FiniteStore store_{.kind = FiniteStore::Kind::disk, .reserve_bytes = FiniteStore::kAmpleBytes};
  std::string seeds_;  ///< of `bad_`; empty for its first process
  std::string right_seeds_;
  bool is_clock_wrong_ = false;
  bool has_old_files_ = false;
  bool was_short_ = false;          ///< a partition was, at the last look
  std::optional<Instant> cure_at_;  ///< when the operator corrects stale seeds
  World world_;
  Trace trace_;
  OperationRecorder recorder_;
  Observer observer_;
  RoomClients clients_;
};

}  // namespace

SimulationReport simulate_replacement(const SimulationOptions& options) {
  Dice dice(options.seed);
  RoomPlan plan = draw_room_plan(dice, options.nodes);
  Setting& setting = plan.setting;
  setting.durable = true;
  if (options.nodes == 0 && dice.percent(60)) setting.first_members = 3;
  setting.first_minimum = dice.percent(70) ? 2 : 1;
  setting.node.replicas = setting.first_minimum + 1;
  setting.node.return_patience = *setting.node.lease * 30;
  plan.value_bytes /= 8;
  plan.spread_entries /= 2;
  plan.large_entries = 0;
  if (options.trace) options.trace("replacement run: " + describe(setting));
  return ReplacementRun(options, dice, std::move(plan)).run();
}

}  // namespace dht::testing::simulation
