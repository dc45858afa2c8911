#include "idle_stop_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "dice.h"
#include "findings.h"
#include "trace.h"

namespace dht::testing::simulation {
namespace {

class IdleStopRun {
 public:
  explicit IdleStopRun(const SimulationOptions& options)
      : dice_((options.seed * 13) + 7), cluster_(draw_cluster(options)), trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    await_health();
    write();
    // The participants apply a transaction after its answer.
    cluster_.run_for(dice_.any_scale(kLease / 10, kLease * 2));
    stop_all();
    for (const std::size_t place : {stopped_.at(0), stopped_.at(1)})
      cluster_.restart(place);
    read();
    SimulationReport report = findings_.report();
    report.virtual_time = now().since_start;
    report.operations = kKeys;
    return report;
  }

 private:
  static constexpr std::chrono::milliseconds kLease{1000};
  static constexpr std::size_t kNodes = 3;
  static constexpr std::size_t kKeys = 40;

  static std::string key(std::size_t number) { return fmt::format("key{}", number); }
  Instant now() { return cluster_.timeline().now(); }

  ClusterOptions draw_cluster(const SimulationOptions& options) {
    ClusterOptions drawn{.nodes = kNodes, .seed = dice_.roll(), .durable = true};
    drawn.node = {.partitions = 16, .replicas = dice_.percent(50) ? 2U : 3U};
    drawn.node.lease = kLease;
    // With a minimum of 2, a removed backup can still take over, which would hide its removal.
    if (dice_.percent(75)) drawn.node.min_copies = 1;
    drawn.sync_delay_max = std::chrono::milliseconds(dice_.below(5));
    drawn.partitioner = options.partitioner;
    drawn.on_new_process = [sink = options.trace, of_user = options.on_new_process](const NewProcess& process) {
      process.options.log = [place = process.node, trace = Trace(sink, process.scheduler.timeline())](
                                LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
      return of_user ? of_user(process) : nullptr;
    };
    return drawn;
  }

  void await_health() {
    const auto is_healthy = [this] {
      const NodeStatus status = cluster_.node(0).status();
      return status.moving == 0 && status.healthy == status.map->partitions.size() &&
             status.map->voters.size() == kNodes;
    };
    for (const Instant limit = now() + kLease * 100; !is_healthy() && now() < limit;)
      cluster_.run_for(kLease / 4);
    if (!is_healthy()) findings_.add({Ending::stall, "progress", "the new cluster does not become healthy", {}});
  }

  void write() {
    const bool has_expiries = dice_.percent(50);
    for (std::size_t i = 0; i < kKeys; i += 2) {
      Table& table = cluster_.table(dice_.below(kNodes));
      const std::string first = key(i);
      const std::string second = key(i + 1);
      table.transact({TransactionStep::put(first, "value"), TransactionStep::put(second, "value")});
      const std::chrono::milliseconds ttl(dice_.between(std::size_t{100}, 5000));
      if (has_expiries) table.put(fmt::format("expiring{}", i), "value", {.ttl = ttl});
    }
  }

  /// The drains overlap or follow each other. Each process ends when its drain does, whatever the result is.
  void stop_all() {
    const Duration longest_gap = dice_.any_scale(kLease / 1000, kLease * 2);
    const std::size_t first = dice_.below(kNodes);
    std::map<std::size_t, PendingStatus> drains;
    const auto has_ended = [](const auto& drain) { return drain.second.is_done(); };
    for (Instant next = now(); stopped_.size() < kNodes;) {
      const std::size_t begun = stopped_.size() + drains.size();
      if (begun < kNodes && now() >= next) {
        const std::size_t place = (first + begun) % kNodes;
        trace_.line("node{} drains", place);
        drains.emplace(place, cluster_.step_aside(place));
        next = now() + dice_.between(Duration{0}, longest_gap);
      }
      cluster_.run_until([&] { return std::ranges::any_of(drains, has_ended); }, kLease / 500);
      const auto ended = std::ranges::find_if(drains, has_ended);
      if (ended == drains.end()) continue;
      trace_.line("node{} stops", ended->first);
      cluster_.stop(ended->first);
      stopped_.push_back(ended->first);
      drains.erase(ended);
    }
  }

  void read() {
    const Instant limit = now() + kLease * 60;
    for (std::size_t i = 0; i < kKeys && findings_.empty();) {
      std::error_code error;
      const std::optional<Entry> entry = cluster_.table(stopped_.front()).get(key(i), {}, error);
      if (error && now() < limit) {
        cluster_.run_for(kLease);
      } else if (error) {
        findings_.add({Ending::stall, "an idle stop keeps all holders",
                       fmt::format("{} is not served without node{}", key(i), stopped_.back()),
                       to_string(*cluster_.node(stopped_.front()).map())});
      } else if (!entry) {
        findings_.add("an idle stop keeps all holders", fmt::format("{} is lost", key(i)));
      } else {
        ++i;
      }
    }
  }

  Dice dice_;
  Findings findings_;
  std::vector<std::size_t> stopped_;  ///< in the order of their stops
  Cluster cluster_;
  const Trace trace_;
};

}  // namespace

SimulationReport simulate_idle_stop(const SimulationOptions& options) { return IdleStopRun(options).run(); }

}  // namespace dht::testing::simulation
