#include "read_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "log_watch.h"
#include "observer.h"
#include "planned_tasks.h"
#include "room/room_members.h"
#include "verdict.h"

namespace dht::testing::simulation {
namespace {

RoomPlan draw_read_plan(Dice& dice) {
  RoomPlan plan;
  Setting& setting = plan.setting;
  const std::chrono::milliseconds lease(dice.between(300, 1000));
  const auto draw_delay = [&] { return dice.any_scale(Duration(lease) / 4000, Duration(lease) / 100); };
  setting.is_liveness = true;
  setting.first_members = dice.between(3, 4);
  setting.places = 5;
  setting.hot_keys = dice.between(1, 3);
  setting.rest = Duration(lease) / static_cast<int>(dice.between(15, 40));
  setting.durable = dice.percent(70);
  setting.group_commit = setting.durable && dice.percent(50);
  setting.drift = dice.percent(50) ? 45'000 : 0;
  setting.network.latency_max = draw_delay();
  setting.network.latency_min = setting.network.latency_max / 10;
  if (setting.durable) setting.sync_delay_max = draw_delay();
  if (dice.percent(40)) setting.storage_delay_max = draw_delay();
  setting.node = {.partitions = dice.percent(50) ? 2 : 4, .replicas = dice.percent(50) ? 2 : 3, .lease = lease};
  setting.node.return_patience = lease * static_cast<int>(dice.between(0, 3));
  if (setting.node.replicas == 3 && dice.percent(40)) setting.first_minimum = 2;
  const auto kind = setting.durable ? FiniteStore::Kind::disk : FiniteStore::Kind::memory;
  plan.stores.assign(setting.places, {.kind = kind});
  return plan;
}

class ReadRun {
 public:
  ReadRun(const SimulationOptions& options, Dice& dice)
      : dice_(dice),
        plan_(draw_read_plan(dice)),
        log_watch_(options.trace, findings_),
        world_(plan_.setting, dice.roll(), hook(options), options),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        observer_(world_, storage_watch_, plan_.setting, findings_, trace_, dice.roll()),
        members_(recorder_, plan_, trace_, dice.roll()),
        planned_(world_.timeline()),
        transactions_(world_.cluster(), findings_, members_of(recorder_),
                      {.rest = lease(), .deadline = *plan_.setting.node.lease * 2}, dice.roll()) {}

  SimulationReport run() {
    trace_.line("read run: {} members{}, {} copies, at least {}; lease {} ms", world_.size(),
                plan_.setting.durable ? " with disks" : "", *plan_.setting.node.replicas, plan_.setting.first_minimum,
                plan_.setting.node.lease->count());
    log_watch_.expect_faults();
    observer_.on_new_map([this](const ClusterMapPtr& map) { chase(*map); });
    observer_.start();
    transactions_.start();
    for (std::size_t key = 0; key < plan_.setting.hot_keys; ++key) {
      write(key);
      for (std::size_t place = 0; place < plan_.setting.places; ++place)
        read(place, key);
    }
    for (std::size_t stages = dice_.between(4, 8); stages > 0 && findings_.empty(); --stages) {
      run_for(dice_.between(lease() / 4, lease()));
      stage();
      run_for(dice_.between(lease() / 4, lease() * 2));
      if (dice_.percent(70)) network().heal();
    }
    finish();
    return report_of(recorder_, judge_histories(recorder_.ledger(), findings_), transactions_);
  }

 private:
  ProcessHook hook(const SimulationOptions& options) {
    return [this, of_user = options.on_new_process](const NewProcess& process) {
      log_watch_.watch(process);
      auto kept = of_user ? of_user(process) : nullptr;
      storage_watch_.watch(process);
      return kept;
    };
  }
  Duration lease() const { return plan_.lease(); }
  MemoryNetwork& network() { return world_.cluster().network(); }
  const Address& address(std::size_t place) { return world_.cluster().address(place); }
  std::size_t any_member() { return dice_.pick(world_.all(Standing::member)); }
  Duration short_time() { return dice_.any_scale(lease() / 64, lease() * 3 / 4); }

  void run_for(Duration time) {
    for (const Instant end = world_.timeline().now() + time; world_.timeline().now() < end;) {
      members_.advance();
      world_.cluster().run_for(std::min(lease() / 8, end - world_.timeline().now()));
    }
  }

  // Clients. Each has one operation in flight.

  void after_rest(Function<void()> task) {
    if (has_clients_) planned_.after(dice_.between(Duration{1}, plan_.setting.rest * 2), std::move(task));
  }

  void read(std::size_t place, std::size_t key) {
    const auto again = [this, place, key] { after_rest([this, place, key] { read(place, key); }); };
    if (place >= world_.size() || world_.standing(place) != Standing::member) return again();
    recorder_.ask({.place = place,
                   .key = fmt::format("key{}", key),
                   .operation = {.kind = Operation::Kind::get, .by = "a reader on " + world_.name(place)},
                   .deadline = *plan_.setting.node.lease / 16},
                  [again](const Operation&) { again(); });
  }

  void write(std::size_t key) {
    const std::size_t place = any_member();
    Operation operation{.kind = Operation::Kind::erase, .by = "a writer on " + world_.name(place)};
    if (dice_.percent(90)) {
      operation.kind = Operation::Kind::put;
      operation.value = fmt::format("v{}", recorder_.asked());
      if (key == 1) operation.ttl = *plan_.setting.node.lease / 16;
    }
    // A key that rests is clean at the backups.
    const Duration pause = dice_.any_scale(plan_.setting.rest / 4, plan_.setting.rest * 8);
    recorder_.ask({place, fmt::format("key{}", key), std::move(operation), *plan_.setting.node.lease * 2},
                  [this, key, pause](const Operation&) {
                    if (has_clients_) planned_.after(pause, [this, key] { write(key); });
                  });
  }

  // Faults

  /// The member gets its maps, pieces and recalls late, but keeps its lease for a while.
  void deafen(std::size_t victim) {
    const Duration delay = short_time();
    const bool is_mute = dice_.percent(15);
    trace_.line("fault: messages {} {} take {} ms", is_mute ? "of" : "to", world_.name(victim),
                delay.count() / 1'000'000);
    for (std::size_t other = 0; other < world_.size(); ++other) {
      if (other == victim) continue;
      network().slow_one_way(address(is_mute ? victim : other), address(is_mute ? other : victim), delay);
      planned_.after(delay, [this, victim, other] { network().heal(address(victim), address(other)); });
    }
  }

  /// A learner means that a backup is about to lose its copy.
  void chase(const ClusterMap& map) {
    for (const PartitionRecord& record : map.partitions) {
      if (record.learners.empty() || record.backups.empty() || !dice_.percent(40)) continue;
      const NodeId backup = dice_.pick(record.backups);
      for (const std::size_t place : world_.running()) {
        if (world_.id(place) == backup) return deafen(place);
      }
    }
  }

  void stage() {
    const std::size_t victim = any_member();
    const std::size_t other = any_member();
    if (dice_.percent(40)) deafen(any_member());
    if (other != victim && dice_.percent(30)) {
      trace_.line("fault: the link from {} to {} is cut", world_.name(victim), world_.name(other));
      network().cut_one_way(address(victim), address(other));
      run_for(dice_.any_scale(lease() / 64, lease() * 2));
    }
    const std::size_t drawn = dice_.below(100);
    if (world_.standing(victim) != Standing::member) return;
    if (drawn < 20) return start_node();
    if (drawn < 35) return static_cast<void>(members_.leave(victim));
    if (drawn < 55) return change_copies(victim);
    if (drawn < 65 || !plan_.setting.durable) return dice_.percent(70) ? pause(victim) : start_node();
    restart(victim, drawn < 80);
  }

  void start_node() {
    if (const auto gone = world_.all(Standing::gone); !gone.empty()) return members_.restart(dice_.pick(gone));
    if (world_.size() < plan_.setting.places) world_.add();
  }

  void change_copies(std::size_t place) {
    const ClusterMapPtr map = world_.newest_map();
    const std::uint32_t replicas = map->replicas() == 3 || (map->replicas() == 1 && dice_.percent(50)) ? 2
                                   : map->replicas() == 2 && dice_.percent(50)                         ? 1
                                                                                                       : 3;
    trace_.line("{} asks for {} copies", world_.name(place), replicas);
    world_.cluster().set_copies(place, {.replicas = replicas});
  }

  void pause(std::size_t place) {
    trace_.line("fault: {} pauses", world_.name(place));
    world_.cluster().pause(place);
    world_.cluster().run_for(dice_.any_scale(lease() / 8, lease() * 2));
    world_.cluster().resume(place);
  }

  void restart(std::size_t place, bool is_orderly) {
    if (is_orderly) {
      trace_.line("{} steps aside", world_.name(place));
      const PendingStatus stop = world_.cluster().step_aside(place);
      world_.cluster().run_until([&] { return stop.is_done(); }, lease() * 3);
    }
    if (!members_.crash(place) && is_orderly) world_.stop(place);
    if (world_.is_running(place)) return;
    world_.cluster().run_for(dice_.any_scale(lease() / 1000, lease() * 2));
    members_.restart(place);
  }

  void finish() {
    has_clients_ = false;
    planned_.clear();
    transactions_.stop();
    network().heal();
    network().probe_idle_connections();
    run_for(lease() * 3);
    observer_.on_new_map([](const ClusterMapPtr&) {});
    transactions_.finish();
    transactions_.await_end(storage_watch_);
    for (const std::size_t place : world_.running())
      world_.stop(place);
    judge_answers(recorder_);
  }

  Dice& dice_;
  RoomPlan plan_;
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  LogWatch log_watch_;
  World world_;
  Trace trace_;
  OperationRecorder recorder_;
  Observer observer_;
  RoomMembers members_;
  PlannedTasks planned_;
  TransactionClient transactions_;
  bool has_clients_ = true;
};

}  // namespace

SimulationReport simulate_reads(const SimulationOptions& options) {
  Dice dice(options.seed);
  return ReadRun(options, dice).run();
}

}  // namespace dht::testing::simulation
