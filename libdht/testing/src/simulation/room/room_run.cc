#include "room_run.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../log_watch.h"
#include "../observer.h"
#include "../properties/copies.h"
#include "../properties/rest.h"
#include "../transactions/step_trap.h"
#include "../verdict.h"
#include "deferred_copies.h"
#include "exchange_watch.h"
#include "map/node_roles.h"
#include "room_members.h"
#include "room_watch.h"

namespace dht::testing::simulation {
namespace {

class RoomRun {
 public:
  RoomRun(const SimulationOptions& options, Dice& dice, RoomPlan plan)
      : plan_(std::move(plan)),
        dice_(dice),
        log_watch_(options.trace, findings_),
        world_(plan_.setting, dice.roll(), hook(options), options),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        observer_(world_, storage_watch_, plan_.setting, findings_, trace_, dice.roll()),
        clients_(recorder_, plan_, dice.roll()),
        members_(recorder_, plan_, trace_, dice.roll()),
        watch_(world_, plan_, storage_watch_, clients_.ballast(), findings_),
        trap_(world_.cluster(), trace_, dice.roll()) {}

  SimulationReport run() {
    is_watching_ = true;
    observer_.on_new_map([this](const ClusterMapPtr& map) {
      watch_.on_new_map(map);
      deferred_copies_.on_new_map(map, now());
      watch_exchanges(map);
      last_map_at_ = now();
    });
    observer_.set_filter([this](const Address& from, const Address& to, Lane lane, Frame frame) {
      if (!trapped_) trapped_ = trap_.see(from, to, lane, frame);
      return lane != Lane::replication || frame.size() < 2 * plan_.value_bytes || passes_chunk(to);
    });
    observer_.start();
    fill();
    for (std::size_t faults = dice_.between(1, 4); faults > 0 && findings_.empty(); --faults)
      inject_fault();
    if (await_rest() && await_copies() && (plan_.tags == 0 || check_exchanges())) check_data();
    trace_stores();
    is_watching_ = false;
    clients_.stop();
    for (const std::size_t place : world_.running())
      world_.stop(place);
    judge_answers(recorder_);
    const std::size_t undecided = judge_histories(recorder_.ledger(), findings_);
    return report_of(recorder_, undecided, clients_.transactions(), counts_);
  }

 private:
  using Obstacle = std::optional<std::string>;

  /// Longer than `return_patience`, and than the leader's pause after a failed copy.
  static constexpr int kRestLeases = 10;
  /// The leader tries a member that has ended a copy again after 30, 60, ... leases (leader/room_doubt.h).
  static constexpr int kPatienceLeases = 250;
  /// The leader judges the sizes of each whole minute, so it acts on a change within two.
  static constexpr Duration kBeyondWindow = std::chrono::seconds(150);
  /// Even a full member gives a copy away only after the map has not changed for this long.
  static constexpr Duration kRestBeforeExchange = std::chrono::seconds(2);
  /// Ballast is put one value at a time. So 16 values arrive between two heartbeats, a third of a disk's reserve.
  static constexpr int kThrottledSyncsPerLease = 64;

  ProcessHook hook(const SimulationOptions& options) {
    return [this, of_user = options.on_new_process](const NewProcess& process) {
      const std::size_t place = process.node;
      log_watch_.watch(process);
      process.options.weight = plan_.weights[place];
      if (plan_.setting.durable && !plan_.stores[place].is_disk()) process.parts.storage = make_memory_storage();
      auto kept = of_user ? of_user(process) : nullptr;
      const auto on_growth = [this, place](const auto&... arguments) {
        if (!is_watching_) return;
        watch_.on_growth(place, arguments...);
        throttle(place);
      };
      const auto on_drop = [this, place](const auto&... arguments) {
        if (is_watching_) watch_.on_drop(place, arguments...);
      };
      use_finite_store(process, plan_.stores[place], {on_growth, on_drop});
      storage_watch_.watch(process);
      if (is_watching_) watch_.on_start(place);
      return kept;
    };
  }

  Instant now() { return world_.timeline().now(); }

  /// A full storage must take every change until a heartbeat tells the primaries. Like the real one, it slows down to
  /// make its room last. These runs have no other fault of a disk, which `resume` would end.
  void throttle(std::size_t place) {
    const FiniteStore& store = plan_.stores[place];
    if (!store.is_disk()) return;
    SimulatedDisk& disk = world_.cluster().disk(place);
    if (store.is_above_rescue_level()) {
      disk.slow_down(plan_.lease() / kThrottledSyncsPerLease);
    } else {
      disk.resume();
    }
  }

  /// Runs for `duration`, but only until there is a finding or `ends_early` holds.
  void run_for(Duration duration, const auto& ends_early) {
    const auto ends = [&] { return !findings_.empty() || ends_early(); };
    for (const Instant end = now() + duration; now() < end && !ends();) {
      members_.advance();
      watch_.note_exclusions();
      for (const std::size_t place : world_.running())
        throttle(place);  // erases, drops and new limits change the level, too
      world_.cluster().run_until(ends, std::min(plan_.lease() / 2, end - now()));
    }
  }
  void run_for(Duration duration) {
    run_for(duration, [] { return false; });
  }

  /// Runs until `obstacle` names none. Returns false after a finding.
  bool await(const char* property, Function<Obstacle()> obstacle) {
    for (int leases = 0; findings_.empty(); ++leases) {
      const Obstacle reason = obstacle();
      if (!reason) return true;
      if (leases == kPatienceLeases) findings_.add({Ending::stall, property, *reason, {}});
      run_for(plan_.lease());
    }
    return false;
  }

  void trace_stores() {
    for (const std::size_t place : world_.running()) {
      const FiniteStore& store = plan_.stores[place];
      trace_.line("{} uses {} of {} bytes", world_.name(place), store.used_bytes(), store.limit_bytes);
    }
  }

  void fill() {
    if (!await("progress", [this] { return lack_of_health(); })) return;
    clients_.add_ballast(plan_.spread_entries + plan_.large_entries);
    for (const std::size_t place : world_.running())
      shrink_disk(place, dice_.between(plan_.fill_percent - 15, plan_.fill_percent + 5));
    trace_stores();
    clients_.start();
    log_watch_.expect_faults();
    run_for(dice_.between(Duration{0}, plan_.lease()));
  }

  // Faults

  void inject_fault() {
    if (plan_.tags != 0) change_tag();
    if (plan_.tags != 0 && dice_.percent(30)) await_copy();
    const std::size_t place = dice_.pick(world_.all(Standing::member));
    const std::size_t drawn = dice_.below(100);
    if (drawn < 25) {
      members_.crash(place);
    } else if (drawn < 50) {
      miss_writes(place);
    } else if (drawn < 70) {
      members_.leave(place);
    } else if (drawn < 90) {
      start_node();
    } else {
      clients_.add_ballast(dice_.between(5, 30));
    }
    if (dice_.percent(50)) disturb_copy();
    if (dice_.percent(30)) crash_in_transaction();
    run_for(dice_.any_scale(plan_.lease() / 4, plan_.lease() * 8));
  }

  void change_tag() {
    const std::string tag = clients_.draw_tag();
    const std::size_t drawn = dice_.below(100);
    trace_.line("{} {}", tag, drawn < 60 ? "grows" : drawn < 80 ? "shrinks" : "vanishes");
    drawn < 60 ? clients_.add_ballast(dice_.between(10, 50), tag) : clients_.erase_tag(tag, drawn < 80 ? 50 : 100);
  }

  /// Runs until a copy has begun, or the leader sees no need for one.
  void await_copy() {
    run_for(kBeyondWindow, [this] { return last_map_at_ == now() && cluster::has_learners(*world_.newest_map()); });
  }

  /// Another program takes space, so that the disk is at `percent` of its limit. It never takes the reserve.
  void shrink_disk(std::size_t place, std::size_t percent) {
    FiniteStore& store = plan_.stores[place];
    if (!store.is_disk() || !plan_.has_limits) return;
    store.limit_bytes = std::clamp(store.used_bytes() * 100 / percent, plan_.least_limit_bytes(), store.limit_bytes);
    trace_.line("fault: the disk of {} is full at {} bytes", world_.name(place), store.limit_bytes);
  }

  /// With a disk the member returns with old copies, and often without the room to catch up.
  void miss_writes(std::size_t place) {
    if (!members_.crash(place)) return;
    run_for(plan_.lease() * 2);
    clients_.add_ballast(dice_.between(5, 30));
    if (dice_.percent(60)) shrink_disk(place, dice_.between(110, 125));
    members_.restart(place);
  }

  void start_node() {
    if (const auto gone = world_.all(Standing::gone); !gone.empty()) return members_.restart(dice_.pick(gone));
    if (world_.size() < plan_.setting.places) world_.add();
  }

  bool passes_chunk(const Address& to) {
    ++chunks_;
    last_receiver_ = to;
    if (!dice_.percent(plan_.break_percent)) return true;
    trace_.line("fault: a chunk for {} breaks its connection", to.host);
    return false;
  }

  /// In the middle of a copy, the learner restarts or its disk shrinks.
  void disturb_copy() {
    const std::size_t chunk = chunks_ + dice_.between(1, 10);
    run_for(plan_.setting.node.return_patience + plan_.lease() * 3, [&] { return chunks_ >= chunk; });
    if (chunks_ < chunk) return;
    std::size_t place = 0;
    while (world_.cluster().address(place) != last_receiver_)
      ++place;
    if (dice_.percent(50) || !members_.crash(place)) return shrink_disk(place, dice_.between(90, 125));
    run_for(dice_.any_scale(plan_.lease() / 16, plan_.lease() * 2));
    members_.restart(place);
  }

  /// The disks may be full, and copies may be in flight.
  void crash_in_transaction() {
    trap_.arm();
    clients_.transactions().burst();
    run_for(plan_.lease() / 2, [this] { return trapped_.has_value(); });
    trap_.disarm();
    const std::optional<std::size_t> victim = std::exchange(trapped_, std::nullopt);
    if (!victim || !members_.crash(*victim)) return;
    ++counts_[Fault::transaction_crash];
    run_for(dice_.any_scale(plan_.lease() / 16, plan_.lease() * 2));
    members_.restart(*victim);
  }

  // The end. Chunks still break connections, because every copy must end in spite of that.

  bool await_rest() {
    last_map_at_ = now();
    return await("rest without room", [this]() -> Obstacle {
      const ClusterMapPtr map = world_.newest_map();
      if (now() - last_map_at_ < plan_.lease() * kRestLeases)
        return fmt::format("the map keeps changing, and has reached revision {}", map->revision);
      return cluster::has_learners(*map) ? "a copy does not end" : members_.unfinished(Standing::joining);
    });
  }

  bool await_copies() {
    trace_.line("the map is at rest");
    trace_stores();
    for (const std::size_t place : world_.all(Standing::gone))
      members_.restart(place);
    make_room();
    return await("copies return", [this] { return lack_of_health(); });
  }

  void make_room() {
    if (plan_.tags == 0 && dice_.percent(30) && clients_.erase_ballast()) return trace_.line("the entries are erased");
    const bool grows_disks = std::ranges::all_of(plan_.stores, &FiniteStore::is_disk) && dice_.percent(70);
    trace_.line("{}", grows_disks ? "the disks grow" : "large nodes start");
    for (std::size_t place = grows_disks ? 0 : world_.size(); place < plan_.stores.size(); ++place)
      plan_.stores[place].limit_bytes = FiniteStore::kAmpleBytes;
    for (std::uint32_t added = 0; !grows_disks && added < *plan_.setting.node.replicas; ++added)
      world_.add();
  }

  /// Runs until the map has not changed for longer than the leader's window.
  bool await_exchanges() {
    constexpr int kMostWindows = 12;
    const Instant begin = now();
    for (last_map_at_ = begin; findings_.empty() && now() - last_map_at_ < kBeyondWindow;) {
      if (now() - begin > kMostWindows * kBeyondWindow)
        findings_.add({Ending::stall, "exchanges end", "the map keeps changing", {}});
      run_for(last_map_at_ + kBeyondWindow - now());
    }
    return findings_.empty();
  }

  /// Copies that were deferred for lack of room may be the rest of a join, which is no exchange. The rounds are
  /// limited, because a full member may fail for ever.
  bool await_deferred_copies() {
    constexpr int kMostRounds = 3;
    for (int round = 0; plan_.has_limits && round < kMostRounds; ++round) {
      const std::optional<Instant> retried_by = deferred_copies_.retried_by(plan_.lease());
      if (!retried_by || *retried_by <= now()) break;
      run_for(*retried_by - now());
      if (!await_rest()) return false;
    }
    return true;
  }

  /// Members in memory get their shares only when a disk is full. That is a join, so the watch begins anew after it.
  void watch_exchanges(const ClusterMapPtr& map) {
    const auto has_role = [&](NodeId node) { return cluster::holds_or_learns_any_partition(*map, node); };
    const bool join_begins = std::erase_if(idle_in_memory_, has_role) != 0;
    const bool has_rested = !had_learners_ && now() - last_map_at_ >= kRestBeforeExchange;
    is_join_in_flight_ = join_begins || (is_join_in_flight_ && !has_rested);
    had_learners_ = cluster::has_learners(*map);
    if (!exchange_watch_) return;
    if (is_join_in_flight_) exchange_watch_.emplace(map, plan_, clients_.ballast(), findings_);
    exchange_watch_->on_new_map(map);
  }

  bool check_exchanges() {
    plan_.break_percent = 0;  // an exclusion would move copies, too
    clients_.stop();
    if (!await_rest() || !await_deferred_copies()) return false;
    if (!await("progress", [this] { return lack_of_health(); })) return false;
    const ClusterMapPtr map = world_.newest_map();
    for (const NodeRecord& node : map->nodes) {
      if (!node.is_durable && !cluster::holds_or_learns_any_partition(*map, node.id))
        idle_in_memory_.push_back(node.id);
    }
    for (std::size_t changes = dice_.between(1, 3); changes > 0; --changes)
      change_tag();
    trace_.line("the table stops changing");
    exchange_watch_.emplace(world_.newest_map(), plan_, clients_.ballast(), findings_);
    if (await_exchanges()) exchange_watch_->judge();
    exchange_watch_.reset();
    trace_stores();
    if (findings_.empty() && !plan_.has_limits) check_patience();
    return findings_.empty();
  }

  void check_patience() {
    const Revision revision = world_.newest_map()->revision;
    const bool is_wave = dice_.percent(40);
    const std::string tag = is_wave ? "{wave}" : clients_.draw_tag();
    trace_.line("{} grows{}", tag, is_wave ? " for a short time" : "");
    clients_.add_ballast(is_wave ? dice_.between(30, 60) : dice_.between(3, 20), tag);
    if (is_wave) {
      run_for(dice_.between(Duration{0}, kBeyondWindow / 4));
      clients_.erase_tag(tag, 100);
    }
    std::vector<std::pair<NodeId, std::uint32_t>> weights;
    for (const std::size_t place : world_.running())
      weights.emplace_back(world_.id(place), plan_.weights[place]);
    const ExchangeWatch sizes(world_.newest_map(), plan_, clients_.ballast(), findings_);
    if (!is_wave && !sizes.are_near_shares(weights)) return;
    run_for(kBeyondWindow, [&] { return last_map_at_ == now(); });
    if (world_.newest_map()->revision != revision)
      findings_.add("no needless move", is_wave ? "copies move for a wave" : "copies move between even members");
  }

  Obstacle lack_of_health() {
    std::vector<NodeStatus> members;
    for (const std::size_t place : world_.running()) {
      if (world_.standing(place) != Standing::member) return members_.unfinished(world_.standing(place));
      members.push_back(world_.cluster().node(place).status());
    }
    const Obstacle reason = unrest(members);
    return reason ? reason : lack_of_service(members);
  }

  void check_data() {
    clients_.stop();
    world_.cluster().network().probe_idle_connections();
    clients_.read_all_keys(storage_watch_);
    if (await("answered once", [this] { return recorder_.answers().unanswered(); }) &&
        await("progress", [this] { return lack_of_health(); }))
      findings_.add("equal copies", difference_of_copies(world_, storage_watch_));
  }

  RoomPlan plan_;
  Dice& dice_;
  bool is_watching_ = false;  ///< the first nodes start before `watch_` exists
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  LogWatch log_watch_;
  World world_;
  Trace trace_;
  OperationRecorder recorder_;
  Observer observer_;
  RoomClients clients_;
  RoomMembers members_;
  RoomWatch watch_;
  StepTrap trap_;
  std::optional<std::size_t> trapped_;  ///< the victim that `trap_` has named
  FaultCounts counts_;
  DeferredCopies deferred_copies_;
  std::optional<ExchangeWatch> exchange_watch_;
  std::vector<NodeId> idle_in_memory_;
  bool is_join_in_flight_ = false;
  bool had_learners_ = false;  ///< in the last map
  Instant last_map_at_{};
  std::size_t chunks_ = 0;
  Address last_receiver_{};
};

SimulationReport run_plan(const SimulationOptions& options, RoomPlan (*draw)(Dice&, std::size_t)) {
  Dice dice(options.seed);
  RoomPlan plan = draw(dice, options.nodes);
  if (options.trace) options.trace(describe(plan));
  return RoomRun(options, dice, std::move(plan)).run();
}

}  // namespace

SimulationReport simulate_room(const SimulationOptions& options) { return run_plan(options, draw_room_plan); }
SimulationReport simulate_skews(const SimulationOptions& options) { return run_plan(options, draw_skew_plan); }

}  // namespace dht::testing::simulation
